import { render } from 'preact'
import { App } from './app.js'
import { codeInUrl, logInFromUrl } from './login.js'

// Pasting a login URL into an open tab changes only the hash.
addEventListener('hashchange', () => {
  if (codeInUrl() !== undefined) location.reload()
})

void logInFromUrl().then(() => render(<App />, document.getElementById('app')!))

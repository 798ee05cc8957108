/** The login form shown instead of the tree when the server refuses access. */
import { keepPass } from './http.js'

interface TokenFormProps {
  readonly refusal: string
  readonly again: () => void
}

export function TokenForm({ refusal, again }: TokenFormProps) {
  const show = (event: SubmitEvent): void => {
    event.preventDefault()
    const token = new FormData(event.target as HTMLFormElement).get('token')
    if (typeof token !== 'string' || token === '') return
    keepPass(token)
    again()
  }
  return (
    <form class="card token" onSubmit={show}>
      <h2>This dashboard requires authentication</h2>
      <p role="alert">Server response: {refusal}.</p>
      <p>
        <code>jwp dashboard</code> prints a login URL for this page. Operators can also{' '}
        <a href="#clients">log in with their token</a>. To see only the tree, enter the servers'{' '}
        <code>--http-token</code>:
      </p>
      <label>
        Token <input name="token" type="password" autocomplete="off" required />
      </label>
      <button type="submit" class="main">
        Show the tree
      </button>
    </form>
  )
}

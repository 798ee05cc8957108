/** Progressive enhancements for the site's pages, which remain readable without this script. */
import { addCopyButtons } from './copy-code.js'
import { addSearch } from './search.js'

/** The URL of the site's home page, resolved against the current page. */
const home = new URL((document.currentScript as HTMLScriptElement).dataset['home']!, location.href)

addSearch(document.querySelector('search')!, home)
addCopyButtons(document.querySelectorAll('pre'))

/** Make wide blocks keyboard-focusable only while they overflow. */
const scrollers = new ResizeObserver((entries) => {
  for (const { target } of entries) {
    if (target.scrollWidth > target.clientWidth) target.setAttribute('tabindex', '0')
    else target.removeAttribute('tabindex')
  }
})
for (const wide of document.querySelectorAll('pre, .wide')) scrollers.observe(wide)

// The playground needs a worker, which browsers refuse to start for file: URLs.
if (location.protocol === 'file:')
  document.querySelector('.play')!.replaceWith('The playground needs a web server')

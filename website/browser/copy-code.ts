/** Adds a copy button to each code block. */
export function addCopyButtons(pieces: Iterable<HTMLElement>): void {
  // The clipboard API is available only over HTTPS or on localhost.
  if (!isSecureContext) return
  for (const code of pieces) {
    const frame = document.createElement('div')
    frame.className = 'code'
    const button = document.createElement('button')
    button.className = 'quiet'
    button.textContent = 'Copy'
    button.addEventListener('click', () => void copy(code.textContent, button))
    code.replaceWith(frame)
    frame.append(code, button)
  }
}

async function copy(text: string, button: HTMLButtonElement): Promise<void> {
  const isCopied = await navigator.clipboard.writeText(text).then(
    () => true,
    () => false,
  )
  button.textContent = isCopied ? 'Copied' : 'Not allowed'
  setTimeout(() => {
    button.textContent = 'Copy'
  }, 2_000)
}

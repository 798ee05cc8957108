/** Periodically fetches a view and draws it, skipping ticks while a fetch is still pending. */
export function keepDrawing<View>(
  everyMs: number,
  look: () => Promise<View>,
  draw: (view: View) => void,
): NodeJS.Timeout {
  let isLooking = false
  return setInterval(() => {
    if (isLooking) return
    isLooking = true
    void look()
      .then(draw)
      .finally(() => (isLooking = false))
  }, everyMs)
}

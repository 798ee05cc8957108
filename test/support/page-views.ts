/** Viewports and colour schemes for page tests. */
import type { BrowserContextOptions } from 'playwright-core'

export const wide = { viewport: { width: 1280, height: 800 } }

const phone = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true }

/** Pages must pass the accessibility checks in each of these views. */
export const views = {
  light: wide,
  dark: { ...wide, colorScheme: 'dark' },
  phone: { ...phone, reducedMotion: 'reduce' },
} satisfies Record<string, BrowserContextOptions>

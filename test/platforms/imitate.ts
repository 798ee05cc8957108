const imitations = {
  Alpine: new URL('./imitations/alpine.js', import.meta.url),
  macOS: new URL('./imitations/macos.js', import.meta.url),
  Windows: new URL('./imitations/windows.js', import.meta.url),
} as const

/** The environment in which a Node process, and those that it starts, behave as on this system. */
export const imitate = (system: keyof typeof imitations): Record<string, string> => ({
  NODE_OPTIONS: `--import=${imitations[system].href}`,
})

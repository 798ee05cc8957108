import { readPage, stepsOf, type Step } from './walkthrough.js'

/** The commands between a heading of a guide and the next one. */
export function guideSteps(heading: string, guide = 'deployment'): Step[] {
  const sections = readPage(`docs/operate/${guide}.md`).split(/^##+ /m)
  const steps = stepsOf(sections.find((text) => text.startsWith(`${heading}\n`)) ?? '')
  if (steps.length === 0) throw new Error(`the guide has no commands under "${heading}"`)
  return steps
}

/** The code blocks in a section of the backup guide. */
export function backupScripts(heading: string): string[] {
  const sections = readPage('docs/operate/backup.md').split(/^## /m)
  const section = sections.find((text) => text.startsWith(heading))!
  return [...section.matchAll(/^```\w+\n([^`]+)```/gm)].map(([, block]) => block!)
}

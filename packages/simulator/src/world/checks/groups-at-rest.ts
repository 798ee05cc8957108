/** Once all jobs are over, every server reports no lag, nothing in flight, and only the members that exist. */
import type { World } from '../world.js'

/** Describes a group that is still busy, or returns undefined if all are idle. */
export function whyGroupsAreBusy(world: World): string | undefined {
  for (const { plan, membership } of world.workers) {
    if (membership?.confirmedAtMs === undefined) return `${plan.name} is no member`
    if (membership.held.size > 0) return `${plan.name} holds ${membership.held.size} jobs`
  }
  for (const name of new Set(world.workers.map(({ plan }) => plan.group.name))) {
    const workers = world.workers.filter(({ plan }) => plan.group.name === name).length
    const reports = new Set<string>()
    for (const { id, core } of world.alive()) {
      const report = core.groups().find((each) => each.name === name)
      if (report === undefined) return `${id} lacks the group ${name}`
      const { lag, inFlight, members, deadLetters, missed } = report
      if (lag !== 0 || inFlight !== 0) return `${name} has a lag of ${lag} and ${inFlight} in flight at ${id}`
      if (members.length !== workers) return `${name} has ${members.length} members at ${id}, not ${workers}`
      reports.add(`${deadLetters} dead and ${missed} missed`)
    }
    if (reports.size > 1) return `servers disagree on ${name}: ${[...reports].join(', ')}`
  }
  return undefined
}

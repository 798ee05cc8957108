/** Whether this is the host of one visit of a user who comes and goes. */
export const isVisit = (host: string): boolean => host.startsWith('visitor')

/** The name, in the plan, of the user or device that makes this visit. */
export const visitorOf = (host: string): string => host.slice(0, host.indexOf('.'))

/** Whether the host runs a visit: one client process of an intermittently connected user. */
export const isVisit = (host: string): boolean => host.startsWith('visitor')

/** The name, in the plan, of the user or device that makes this visit. */
export const visitorOf = (host: string): string => host.slice(0, host.indexOf('.'))

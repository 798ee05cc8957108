/**
 * Parses and checks the lab sheets' claims about a simulation. They use a few fixed sentence forms:
 * `At 0.6 s: no root; b and c look for a parent.`
 */
import type { CloseLook, Picture, SeenClient, SeenServer } from '@jwp/simulator/play'
import { lampTitles } from '#dist/play/plan/descriptions.js'

export interface Seen {
  readonly picture: Picture
  readonly look: (server: string) => CloseLook | undefined
}

type Check = (seen: Seen, ...words: string[]) => boolean

const numbers = ['no', 'one', 'two', 'three']
const colours = { green: 'kept', yellow: 'open', red: 'broken' } as const

/** Splits a list such as `a, b and c`. */
const listed = (text: string): string[] => text.split(/, | and /)

const rootsOf = ({ servers }: Picture): string[] =>
  servers.filter(({ state }) => state === 'root').map(({ name }) => name)

const isSame = (some: readonly string[], others: readonly string[]): boolean =>
  some.toSorted().join() === others.toSorted().join()

function each<Item extends { readonly name: string }>(
  items: readonly Item[],
  names: string,
  holds: (item: Item) => boolean,
): boolean {
  return listed(names).every((name) => items.some((item) => item.name === name && holds(item)))
}

const servers = ({ picture }: Seen, names: string, holds: (server: SeenServer) => boolean): boolean =>
  each(picture.servers, names, holds)
const people = ({ picture }: Seen, names: string, holds: (person: SeenClient) => boolean): boolean =>
  each(picture.clients, names, holds)

const forms: readonly (readonly [RegExp, Check])[] = [
  [/^no root$/, ({ picture }) => rootsOf(picture).length === 0],
  [
    /^(one|two|three) roots?, (.+)$/,
    ({ picture }, count, names) =>
      numbers.indexOf(count) === listed(names).length && isSame(rootsOf(picture), listed(names)),
  ],
  [
    /^(.+) (?:is|are) below (\w+)$/,
    (seen, names, parent) =>
      servers(seen, names, (server) => server.state === 'child' && server.parent === parent),
  ],
  [/^(.+) (?:is|are) dead$/, (seen, names) => servers(seen, names, ({ state }) => state === 'dead')],
  [/^(.+) (?:is|are) stopped$/, (seen, names) => servers(seen, names, ({ state }) => state === 'paused')],
  [/^(.+) looks? for a parent$/, (seen, names) => servers(seen, names, ({ state }) => state === 'orphan')],
  [
    /^(.+) holds? (no|\d+) messages? without a number$/,
    (seen, names, count) =>
      servers(seen, names, ({ pending }) => pending === (count === 'no' ? 0 : Number(count))),
  ],
  [
    /^(.+) shows? (\d+)$/,
    (seen, names, count) => servers(seen, names, ({ applied }) => applied === Number(count)),
  ],
  [
    /^(.+) (?:has|have) messages up to (\d+)$/,
    (seen, names, count) => servers(seen, names, ({ last }) => last === Number(count)),
  ],
  [
    /^(.+) (?:is|are) at (\w+)$/,
    (seen, names, host) => people(seen, names, ({ server, isLoggedIn }) => isLoggedIn && server === host),
  ],
  [/^(.+) looks? for a server$/, (seen, names) => people(seen, names, ({ isLoggedIn }) => !isLoggedIn)],
  [
    /^everybody has read (?:the message|all (\d+) messages)$/,
    ({ picture: { published, delivered, clients } }, count = '1') =>
      published === Number(count) && delivered === published * clients.length,
  ],
  [
    /^the heirs of (\w+) are (.+)$/,
    ({ look }, root, names) => look(root)?.heirs.join() === listed(names).join(),
  ],
  [
    /^all lamps are green$/,
    ({ picture: { lamps } }) => Object.values(lamps).every(({ state }) => state === 'kept'),
  ],
  [
    /^“(.+)” is (yellow|red)$/,
    ({ picture: { lamps } }, title, colour) =>
      Object.entries(lampTitles).some(
        ([name, titles]) =>
          titles[1] === title &&
          lamps[name as keyof typeof lamps].state === colours[colour as keyof typeof colours],
      ),
  ],
]

/** Evaluates a claim. Returns undefined if it matches no known form. */
export function evaluateClaim(claim: string, seen: Seen): boolean | undefined {
  for (const [form, check] of forms) {
    const found = form.exec(claim)
    if (found !== null) return check(seen, ...found.slice(1))
  }
  return undefined
}

export interface Moment {
  readonly atMs: number
  readonly claims: readonly string[]
}

export interface Exercise {
  readonly address: string
  readonly moments: readonly Moment[]
}

/** Extracts a sheet's playground links, each with its claims: the following list items that begin with `At`. */
export function exercisesOf(markdown: string): Exercise[] {
  const [, ...parts] = markdown.split(/<http:\/\/localhost:3781\/play(?=#)/)
  return parts.map((part) => {
    const end = part.indexOf('>')
    const items = part.slice(end).matchAll(/^- At ([\d.]+) s: ([^]+?)\.$/gm)
    return {
      address: part.slice(0, end),
      moments: [...items].map(([, seconds, claims]) => ({
        atMs: Math.round(1_000 * Number(seconds)),
        claims: claims!.replaceAll(/\s+/g, ' ').split('; '),
      })),
    }
  })
}

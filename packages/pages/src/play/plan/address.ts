/**
 * Encodes a scenario's seed and actions in the playground's URL, so that a link reproduces the run:
 * `#seed=1&servers=7&rate=10&acts=500.kill.b_3000.start.b&at=4200`
 */
import {
  deeds,
  mostMessagesPerSecond,
  mostServers,
  sceneModes,
  type Act,
  type Deed,
} from '@jwp/simulator/play'
import { faultMixes, type FaultMix } from '@jwp/simulator/world'
import { ruleNamed } from './missing-rules.js'
import { defaultScene, type Scenario } from './scenario.js'
import { tour } from './tour.js'

/** The latest simulated time that a URL may name. Replaying this far already takes minutes. */
const latestMs = 1_800_000
const mostActs = 500
const nameShape = /^[a-z0-9]{1,12}$/
const mixNames = Object.keys(faultMixes) as FaultMix[]

export function urlOf({ scene, atMs, without, faults, step }: Scenario): string {
  const parts = new URLSearchParams()
  if (faults !== undefined) {
    parts.set('seed', String(scene.seed))
    parts.set('faults', faults)
    if (atMs !== undefined) parts.set('at', String(atMs))
    return `#${parts.toString()}`
  }
  if (step !== undefined) parts.set('tour', String(step))
  parts.set('seed', String(scene.seed))
  parts.set('servers', String(scene.servers))
  parts.set('rate', String(scene.messagesPerSecond))
  if (scene.mode !== undefined) parts.set('mode', scene.mode)
  if (without !== undefined) parts.set('without', without)
  if (scene.acts.length > 0) parts.set('acts', scene.acts.map(encodeAct).join('_'))
  if (atMs !== undefined) parts.set('at', String(atMs))
  return `#${parts.toString()}`
}

/** @returns the valid part of the URL, and in `trouble` a message for each invalid part */
export function parseUrl(address: string): {
  readonly scenario: Scenario
  readonly trouble: readonly string[]
} {
  const parts = new URLSearchParams(address.replace(/^#/, ''))
  const trouble: string[] = []
  const number = (name: string, least: number, most: number): number | undefined => {
    const text = parts.get(name)
    if (text === null) return undefined
    const value = Number(text)
    if (/^\d+$/.test(text) && value >= least && value <= most) return value
    trouble.push(`${name} must be an integer from ${least} to ${most}, not “${text}”`)
    return undefined
  }
  const words = (parts.get('acts') ?? '').split('_').filter((word) => word !== '')
  const acts: Act[] = []
  for (const word of words.slice(0, mostActs)) {
    const act = actOf(word)
    if (act === undefined) trouble.push(`unknown action “${word}”`)
    else acts.push(act)
  }
  if (words.length > mostActs) trouble.push(`only the first ${mostActs} actions are shown`)
  const without = parts.get('without') ?? undefined
  const rule = ruleNamed(without)
  const modeName = parts.get('mode')
  const askedMode = sceneModes.find((mode) => mode === modeName)
  const mode = rule === undefined ? askedMode : rule.mode
  if (modeName !== null && modeName !== 'default' && askedMode === undefined)
    trouble.push(`mode must be default, strict or available, not “${modeName}”`)
  else if (modeName !== null && askedMode !== mode)
    trouble.push(`the rule “${without}” can be disabled only with mode=${mode ?? 'default'}`)
  const scene = {
    seed: number('seed', 0, 2 ** 32 - 1) ?? defaultScene.seed,
    servers: number('servers', 1, mostServers) ?? defaultScene.servers,
    messagesPerSecond: number('rate', 0, mostMessagesPerSecond) ?? defaultScene.messagesPerSecond,
    ...(mode !== undefined && { mode }),
    acts: acts.sort((a, b) => a.atMs - b.atMs),
  }
  const scenario = { scene, atMs: number('at', 0, latestMs), step: number('tour', 1, tour.length) }
  if (without !== undefined && rule === undefined) trouble.push(`unknown rule “${without}”`)
  const named = parts.get('faults')
  const faults = mixNames.find((mix) => mix === named)
  if (faults !== undefined)
    return { scenario: { ...scenario, faults, without: undefined, step: undefined }, trouble }
  if (named !== null) trouble.push(`faults must be one of ${mixNames.join(', ')}, not “${named}”`)
  return { scenario: { ...scenario, without: rule?.name }, trouble }
}

const encodeAct = ({ atMs, does, to }: Act): string => [atMs, does, ...to].join('.')

function actOf(word: string): Act | undefined {
  const [time = '', does = '', ...to] = word.split('.')
  const isAct =
    /^\d{1,7}$/.test(time) &&
    Number(time) <= latestMs &&
    Object.hasOwn(deeds, does) &&
    to.length === deeds[does as Deed] &&
    to.every((name) => nameShape.test(name))
  return isAct ? { atMs: Number(time), does: does as Deed, to } : undefined
}

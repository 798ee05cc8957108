/** Findings that compare the servers: those that are lost, and options that must match. */
import type { ServerStatus } from '@jwp/protocol'
import { sampleOf, type NetworkView } from '@jwp/server/internal'
import type { Finding } from './machine-findings.js'

export function lostFindings(view: NetworkView): Finding[] {
  return (sampleOf(view, 0).lost ?? []).map(({ name, agoMs }) => ({
    kind: 'wrong',
    what: `${name} was lost ${agoMs < 120_000 ? `${Math.round(agoMs / 1_000)} s` : `${Math.round(agoMs / 60_000)} min`} ago: it crashed or is cut off`,
    next: 'restart it or restore connectivity; a server that does not return is forgotten after an hour, or when all others restart without --peers',
  }))
}

export function stalledDiskFindings(servers: readonly ServerStatus[]): Finding[] {
  return servers
    .filter(({ diskStalled }) => diskStalled)
    .map(({ name }) => ({
      kind: 'wrong',
      what: `the disk of ${name} has stalled: it completed no write within --disk-timeout`,
      next: 'check the device and the kernel log; the server resumes by itself when the disk does',
    }))
}

export function settingFindings(servers: readonly ServerStatus[]): Finding[] {
  const all = servers.flatMap(({ name, settings = [] }) => settings.map((setting) => ({ name, ...setting })))
  return [...new Set(all.map(({ flag }) => flag))].flatMap((flag): Finding[] => {
    const variants = new Map<string, { readonly value: string; readonly names: string[] }>()
    let hidden = 0
    for (const { name, value, secret } of all.filter((each) => each.flag === flag)) {
      const key = `${value} ${secret ?? ''}`
      if (!variants.has(key))
        variants.set(key, { value: secret === undefined ? value : `hidden value ${++hidden}`, names: [] })
      variants.get(key)!.names.push(name)
    }
    if (variants.size < 2) return []
    const values = [...variants.values()].map(({ value, names }) => `${value} at ${names.sort().join(', ')}`)
    return [
      {
        kind: all.some((each) => each.flag === flag && each.isAdvisory === true) ? 'risk' : 'wrong',
        what: `${flag} differs: ${values.join('; ')}`,
        next: `restart the servers with the same ${flag}`,
      },
    ]
  })
}

/**
 * Findings for strict mode. Servers with a parent are skipped, because they only repeat the problem that the top server
 * of their tree reports.
 */
export function strictFindings(servers: readonly ServerStatus[]): Finding[] {
  const namesWith = (isStrict: boolean): string[] =>
    servers.filter(({ strict }) => (strict !== undefined) === isStrict).map(({ name }) => name)
  const strictOnes = namesWith(true)
  const others = namesWith(false)
  const findings = servers.flatMap(({ name, role, strict }): Finding[] => {
    if (strict?.trouble === undefined || role === 'child') return []
    const members = `the members are ${strict.members.join(', ') || 'not known yet'}`
    if (role === 'root' && strict.service === 'on') {
      const effect =
        servers.length === 1 && strict.members.length === 1
          ? 'no server can join it'
          : 'a failure would stop it'
      const home = strict.home === 'file' ? "make the servers' state folder writable" : 'repair the clock'
      return [
        {
          kind: 'wrong',
          what: `${name} commits, but ${effect}: ${strict.trouble}`,
          next: `${home}; ${members}`,
        },
      ]
    }
    return [
      {
        kind: 'wrong',
        what: `${name} is not committing: ${strict.trouble}`,
        next: `restart or reconnect what is missing; ${members}`,
      },
    ]
  })
  if (strictOnes.length === 0 || others.length === 0) return findings
  const what = `the mode differs: strict at ${strictOnes.join(', ')}; available at ${others.join(', ')}`
  return [...findings, { kind: 'wrong', what, next: 'restart the servers in the same mode' }]
}

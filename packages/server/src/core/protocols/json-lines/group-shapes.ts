/** Decodes the commands of consumer groups. */
import { consumeLimits, whyNoFilter, whyNoGroupName } from '@jwp/protocol'
import type { Command } from '../../broker/commands.js'
import type { Wish } from '../../broker/groups/membership.js'
import { InvalidCommand } from '../../broker/invalid-command.js'
import { attempt, type Fields } from '../arguments.js'
import { isCount } from './command-shapes.js'

/** @throws InvalidCommand */
export function groupCommandOf(name: 'CONSUME' | 'SETTLE' | 'UNCONSUME', fields: Fields): Command {
  const { id, done, failed, returned } = fields
  if (!isCount(id)) throw new InvalidCommand(`the id of ${name} must be a whole number, 0 or more`)
  if (name === 'CONSUME') return { type: 'consume', id, wish: attempt(wishOf, fields) }
  if (name === 'UNCONSUME') return { type: 'unconsume', id }
  return { type: 'settle', id, done: jobsOf(done), failed: jobsOf(failed), returned: jobsOf(returned) }
}

function wishOf(fields: Fields): Wish {
  const { group, filter, transient } = fields
  const whyNot = whyNoGroupName(group) ?? whyNoFilter(filter)
  if (whyNot !== undefined) throw new InvalidCommand(whyNot)
  const numberOf = (option: keyof typeof consumeLimits): number | undefined => {
    const [value, { min, max }] = [fields[option] ?? undefined, consumeLimits[option]]
    if (value === undefined || (isCount(value) && value >= min && value <= max)) return value
    throw new InvalidCommand(`${option} must be a whole number from ${min} to ${max}`)
  }
  return {
    name: group as string,
    filter: filter as string,
    lifetime: transient === true ? 'transient' : 'durable',
    capacity: numberOf('concurrency') ?? consumeLimits.concurrency.default,
    maxAttempts: numberOf('maxAttempts'),
    backoffMs: numberOf('backoffMs'),
    leaseMs: numberOf('leaseMs') ?? consumeLimits.leaseMs.default,
  }
}

function jobsOf(value: unknown): readonly number[] {
  if (value === undefined || value === null) return []
  if (Array.isArray(value) && value.every(isCount)) return value
  throw new InvalidCommand('done, failed and returned must be arrays of job numbers')
}

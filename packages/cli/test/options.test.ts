/** Every flag is generated from an option definition, which supplies both its help and its validation. */
import test from 'ava'
import { clockOptions, clockPeersOptions } from '@jwp/clock-server/options'
import {
  defaultInWords,
  faultOf,
  flagName,
  helpInWords,
  readOption,
  type Option,
} from '@jwp/protocol/options'
import { autoscaleOptions, dataOptions, ownServerOptions, sharedServerOptions } from '@jwp/server/options'
import { COMMANDS } from '#dist/command-table.js'
import { optionOf } from '#dist/shared/flags/flags-from.js'

const flags = Object.entries(COMMANDS).flatMap(([command, { flags }]) =>
  Object.entries(flags).map(([name, flag]) => ({ command, name, flag, option: optionOf(flag) })),
)

test('every flag of every command comes from an option definition with the same name', (t) => {
  t.true(flags.length > 100)
  t.deepEqual(
    flags
      .filter(({ name, option }) => option?.flag !== name)
      .map(({ command, name }) => `${command} --${name}`),
    [],
  )
})

/** The distinct options, because several commands may share one. */
const once = [...new Map(flags.map((each) => [each.option, each])).values()]

for (const { command, option } of once) {
  if (option === undefined) continue
  const { flag, kind, help, group, env, file } = option
  test(`${command} ${flagName(option)}: help, unit, default and range make sense`, (t) => {
    t.regex(help, kind.choices ? /^\S.*[^.]$/ : /^[A-Z].*[^.\s]$/, 'one sentence, without its full stop')
    t.false(/unless said|somebody|everybody|whoever/.test(helpInWords(option)), 'in plain English')
    t.not(defaultInWords(option) ?? (option.required ? 'required' : undefined), undefined, 'it has a default')
    t.true(group === undefined || group.trim() !== '')
    if (/^<(n|ms|time|size)>$/.test(kind.placeholder ?? '')) t.is(typeof kind.unit, 'string')
    const { default: value, min = 0, max = Infinity } = option
    if (value !== undefined) {
      t.is(faultOf(flag, option, value), undefined)
      if (kind.placeholder !== undefined && kind.complaint(Symbol('no value')) !== undefined)
        t.deepEqual(readOption(option, kind.show(value)), value, 'what is shown can be typed')
    }
    t.true(min <= max)
    if (env !== undefined && file === undefined) t.is(env, `JWP_${flag.toUpperCase().replaceAll('-', '_')}`)
  })
}

const ofLibraries = {
  ownServerOptions,
  sharedServerOptions,
  dataOptions,
  autoscaleOptions,
  clockOptions,
  clockPeersOptions,
}

for (const [name, list] of Object.entries(ofLibraries)) {
  test(`numeric options in ${name} document the effect of raising and lowering them`, (t) => {
    for (const option of Object.values<Option>(list)) {
      const isAmount = option.kind.unit !== undefined
      t.is(option.raise !== undefined && option.lower !== undefined, isAmount, option.flag)
    }
  })
}

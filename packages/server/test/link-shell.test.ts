import test from 'ava'
import { toWire } from '@jwp/protocol'
import type { Link } from '@jwp/transport'
import { LinkShell } from '#dist/shell/link-shell.js'
import { partial } from './support/partial.js'

test('only bytes after the last whole message restart the heartbeat timeout at a tick', (t) => {
  const inputs: string[] = []
  const shell = new LinkShell(
    ({ type }) => void inputs.push(type),
    partial({}),
    () => partial({}),
  )
  const link = partial<Link>({ remoteHost: '127.0.0.1' })
  shell.accepted(link)
  inputs.length = 0

  Object.assign(link, { progress: 40 })
  link.onMessages!([toWire({ type: 'LEAVE', to: undefined })])
  shell.reportProgress()
  t.deepEqual(inputs.splice(0), ['link-message'])

  Object.assign(link, { progress: 50 })
  shell.reportProgress()
  shell.reportProgress()
  t.deepEqual(inputs, ['link-progress'])
})

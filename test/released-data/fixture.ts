/** The layout of a fixture: the files that a release wrote, each gzipped, and a manifest of what they must contain. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gunzipSync, gzipSync } from 'node:zlib'
import type { Line } from '../support/line-client.js'

export const fixtures = fileURLToPath(new URL('../../released-data/fixtures/', import.meta.url))

export interface Manifest {
  /** The servers' names, root first. Each has the folder `data-NAME`. */
  readonly servers: readonly string[]
  /** Usernames and passwords. `ann` logged out before the first of `delivered`. */
  readonly accounts: Readonly<Record<string, string>>
  /** The LOGIN_SUCCESS of `zoë`, who published `delivered` and `queued`. */
  readonly login: Line
  /** The broadcasts as zoë's session received them. The session confirmed the first `confirmed` of them. */
  readonly delivered: readonly Line[]
  readonly confirmed: number
  /** Activities that were in the outbound queue, since the root was stalled. */
  readonly queued: readonly object[]
  /** The servers ran with `--strict`, and `clock.json.cluster` is their record. */
  readonly isStrict?: boolean
  /** There is a retained message on `lamp`, and an ACL that denies publishing on `secret/#`. */
  readonly hasTopics: boolean
  /** The feature level is 2, `ann` has changed her password, `mallory` is banned, and `ann`'s phone has durable mail. */
  readonly hasLevel2: boolean
  /** The feature level is 3, with the data of `level-3.ts`. */
  readonly hasLevel3?: boolean
  /** The feature level is 4, with the rules of `level-4.ts`. */
  readonly hasLevel4?: boolean
  /** The feature level is 5, with the dead letters of `level-5.ts`. */
  readonly hasLevel5?: boolean
  /** The feature level is 6, with the data of `level-6.ts`. This is the LOGIN_SUCCESS of its expired publisher. */
  readonly expiredLogin?: Line | undefined
  /** The feature level is 7, with the data of `level-7.ts`. */
  readonly hasLevel7?: boolean
  /** The result of `connection.save()`, taken before the first message in `delivered`. */
  readonly savedSession?: string | undefined
}

/** Flags for writing and reading: nothing expires, however old the fixture is. */
export const keepEverything = ['--offline', 'all', '--retention-age', '36500d', '--backlog-age', '36500d']

/** Writes a folder as a fixture. Lock files are left out, because they name the machine. */
export function pack(folder: string, name: string, manifest: Manifest): void {
  for (const file of filesIn(folder).filter((each) => !/\.lock|lock\.mdb/.test(each)))
    write(join(fixtures, name, `${file}.gz`), gzipSync(readFileSync(join(folder, file)), { level: 9 }))
  write(join(fixtures, name, 'manifest.json'), `${JSON.stringify(manifest)}\n`)
}

export function unpack(name: string, folder: string): Manifest {
  const source = join(fixtures, name)
  for (const file of filesIn(source).filter((each) => each.endsWith('.gz')))
    write(join(folder, file.slice(0, -'.gz'.length)), gunzipSync(readFileSync(join(source, file))))
  return JSON.parse(readFileSync(join(source, 'manifest.json'), 'utf8')) as Manifest
}

function filesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
}

function write(path: string, content: Uint8Array | string): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content)
}

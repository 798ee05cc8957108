/** Reads a secret from a flag, a file or an environment variable. */
import type { Option } from '@jwp/protocol/options'
import { readSecretFile } from './secret-file.js'

/** A secret that can also come from a file, or from the environment. */
export type SecretOption = Option<string> & { readonly file: string; readonly env: string }

/**
 * The flag overrides the file, which overrides the environment. Empty values count as unset.
 *
 * @throws CliFailure if the file cannot be used
 */
export function givenSecret(
  option: SecretOption,
  flags: Readonly<Record<string, unknown>>,
): string | undefined {
  const typed = flags[option.flag]
  if (typeof typed === 'string' && typed !== '') return typed
  const file = flags[option.file]
  if (typeof file === 'string') return readSecretFile(file)
  const inherited = process.env[option.env]
  return inherited === '' ? undefined : inherited
}

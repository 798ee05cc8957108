import * as Args from '@oclif/core/args'

/** A positional argument. Without `ignoreStdin`, oclif takes the standard input for an argument that was left out. */
export const argument = ((options: object) =>
  Args.string({ ...options, ignoreStdin: true })) as typeof Args.string

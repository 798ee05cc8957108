// Seeds the property tests that have no seed of their own, so that a commit always gets the same result.
// `.ci/full` sets a fresh PROPERTY_SEED.
import * as fc from 'fast-check'

const seed = Number(process.env.PROPERTY_SEED ?? 1)
if (!Number.isInteger(seed)) throw new Error('PROPERTY_SEED must be an integer')
fc.configureGlobal({ seed })

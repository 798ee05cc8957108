/** Names and signatures of release fe26327, kept for programs that were written against it. */
export {
  /** @deprecated Use `faultMixes.all`. */
  allFaults,
  /** @deprecated Use `faultMixes.disk`. */
  diskFaults,
  /** @deprecated Use `faultMixes['last-words']`. */
  lastWordsFaults,
  /** @deprecated Use `faultMixes.people`. */
  userFaults as peopleFaults,
  /** @deprecated Use `faultMixes.processes`. */
  processFaults,
  /** @deprecated Use `faultMixes[FaultMix][number]`. */
  type FaultFamily,
} from './faults/draw-faults.js'
export {
  /** @deprecated Use `whyNotConverged`. */
  whyNotConverged as whyNotWhole,
} from './checks/convergence.js'

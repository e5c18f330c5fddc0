// Who decides how an address is used (ADR 34). The store grants addresses to a host. The host alone
// writes a versioned use of them. Under one grant, the highest version wins, whether it travels
// through the registry or directly between hosts.
//
// order.ts    how two stamps compare
// holding.ts  the writer: what a host does with one of its addresses
// readers.ts  what the registry and the other hosts do with a use

export {
  isAhead,
  isRunning,
  mayRevoke,
  step,
  type Effect,
  type Grant,
  type Holding,
  type Input,
  type Use,
} from './holding';
export { isWritten, outranks, stampUnder } from './order';
export { judgeEntry, judgeReport } from './readers';

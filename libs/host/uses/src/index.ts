// Who decides how an address is used (ADR 34). The store grants addresses to a host. The host alone
// writes a versioned use of them. Under one grant, the highest version wins, whether it travels
// through the registry or directly between hosts.
//
// order.ts          how two stamps compare
// address-state.ts  the writer: what a host does with one of its addresses
// choice.ts         which addresses a container gets when it starts
// readers.ts        what the registry and the other hosts do with a use

export * from './address-state';
export { chooseAddresses, hasRun, idleUses } from './choice';
export type { Choice, Situation, Starting } from './choice';
export { isGivenUp, isGuessed, isOfOne, keptAs } from './container-use';
export type { Container, ContainerUse } from './container-use';
export { isWritten, outranks, stampsToTell, toldStampUnder, type ToldStamps } from './order';
export { judgeEntry, judgeReport } from './readers';

// Throws if an invariant of the core is broken or the driver breaks the contract.

export function assert(fact: boolean, message: string): asserts fact {
  if (!fact) throw new Error(`raft: ${message}`);
}

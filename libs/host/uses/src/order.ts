// The order of stamps. Those of different grants have none.

import { hashText, hashToHex, type Stamp } from '@skein/share';

export function outranks(one: Stamp, other: Stamp): boolean {
  return one.grant === other.grant && one.version > other.version;
}

/**
 * Returns the stamp for a host that knows the addresses under another grant to the same host. One
 * of the two has missed a change. Each grant counts from 0, so the writer tells equal versions
 * apart.
 */
export function stampUnder(grant: string | undefined, stamp: Stamp): Stamp {
  if (grant === undefined || grant === stamp.grant) return stamp;
  const writer = hashToHex(hashText(`${stamp.grant} ${stamp.writer}`));
  return { grant, version: stamp.version, writer };
}

/** The stamps of an entry in a statement. */
export interface ToldStamps {
  /** Under the grant that the receiver has named. */
  readonly stamp: Stamp;
  /** Under the grant that the sender knows, if that is another one. */
  readonly ownStamp?: Stamp | undefined;
}

/** Returns the stamps with which a use is told to a host that has named this grant. */
export function stampsToTell(grant: string | undefined, stamp: Stamp): ToldStamps {
  const told = stampUnder(grant, stamp);
  return told === stamp ? { stamp } : { stamp: told, ownStamp: stamp };
}

/**
 * Returns the stamp that counts for a receiver whose share has this grant. Invariant (P4): a host
 * that learns late of the sender's grant keeps the use, since the store may have an older one.
 */
export function toldStampUnder(grant: string, { stamp, ownStamp }: ToldStamps): Stamp {
  return ownStamp?.grant === grant ? ownStamp : stamp;
}

/**
 * Whether the host has written this version. Invariant (P6): version 0 is the store's, and may be
 * on its way to the host. So the host must not answer an objection to it with an earlier use.
 */
export function isWritten({ version }: Stamp): boolean {
  return version > 0;
}

export function isSameStamp(one: Stamp, other: Stamp | undefined): boolean {
  return one.grant === other?.grant && one.version === other.version && one.writer === other.writer;
}

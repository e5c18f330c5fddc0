// A connection of `skein explain --connect` is known by its first TCP sequence number, which no
// address translation changes. Only a privileged program can choose that number.

const first = 0x534b_0000;
/** A connection without data uses three numbers. */
const step = 4;

export function sequenceOfTrace(trace: number): number {
  return first + trace * step;
}

/** The numbers of all 256 traces, as a range of nftables. */
export const tracedSequences = `${first}-${sequenceOfTrace(256) - 1}`;

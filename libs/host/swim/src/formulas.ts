// The formulas of the protocol, as published (memberlist util.go and suspicion.go; Lifeguard).

/** The indirect probe takes this part of the probe timeout, so that a nack arrives before the probe's deadline. */
export const indirectTimeoutRatio = 0.8;

/** Shortest suspicion timeout in milliseconds: α · max(1, log10 N) · probe interval. */
export function minSuspicionMs(terms: {
  multiplier: number;
  memberCount: number;
  probeIntervalMs: number;
}): number {
  const scale = Math.max(1, Math.log10(Math.max(1, terms.memberCount)));
  return terms.multiplier * scale * terms.probeIntervalMs;
}

/** K confirmations are required only if there are that many members besides the first accuser and the suspect. */
export function wantedConfirmations(wanted: number, memberCount: number): number {
  return memberCount - 2 < wanted ? 0 : wanted;
}

/** max(min, max − (max−min) · ln(C+1) / ln(K+1)). The shortest at once if no confirmations are required. */
export function suspicionTimeoutMs(terms: {
  minMs: number;
  maxMs: number;
  confirmations: number;
  wanted: number;
}): number {
  if (terms.wanted < 1) return terms.minMs;
  const share = Math.log(terms.confirmations + 1) / Math.log(terms.wanted + 1);
  return Math.max(terms.minMs, terms.maxMs - (terms.maxMs - terms.minMs) * share);
}

/** Number of times that an opinion is sent: λ · ⌈log10(N+1)⌉. */
export function retransmitLimit(multiplier: number, memberCount: number): number {
  return multiplier * Math.ceil(Math.log10(memberCount + 1));
}

/** The base interval up to 32 members, then base · (⌈log2 N − 5⌉ + 1). */
export function pushPullPeriodMs(baseMs: number, memberCount: number): number {
  if (memberCount <= 32) return baseMs;
  return baseMs * (Math.ceil(Math.log2(memberCount) - 5) + 1);
}

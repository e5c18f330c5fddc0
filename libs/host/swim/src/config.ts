// The settings of the protocol, and the presets. SWIM with Lifeguard, with memberlist's values except:
// - A helper sends its nack after 0.8 of the probe timeout, not 1.0. Otherwise it would leave only at the prober's deadline.
// - 3 confirmations give the shortest suspicion timeout, as in Lifeguard's paper. memberlist uses 2 on a LAN.
// - A suspicion learned from another member's table counts as that member's accusation, not as one's own.
// - A suspicion with a higher incarnation is a new one, since the suspect must have refuted the previous one.
// - An ack also tells the prober if it is suspected.
// - After a late tick (`stallMs`) all deadlines are postponed, because answers may still be unread in the socket.
// - A member that hears no other member (`silenceMs`) suspects itself first and applies the longest suspicion timeouts.
// - Each dead member is contacted once per period by all live members together, so that a long partition heals.
// - Another address can take over a name only with a higher incarnation.

export interface SwimConfig {
  /** Probe interval of a healthy member, and the deadline of a probe. */
  readonly probeIntervalMs: number;
  /** Time to wait for a direct ack before asking helpers. About the 99th percentile of round trips. */
  readonly probeTimeoutMs: number;
  /** k: number of helpers for an indirect probe. */
  readonly indirectProbes: number;
  /** α: the shortest suspicion timeout is α · max(1, log10 N) · probeIntervalMs. */
  readonly suspicionMultiplier: number;
  /** β: the longest suspicion timeout is β times the shortest. 1 gives a fixed timeout, as in plain SWIM. */
  readonly suspicionMaxMultiplier: number;
  /** K: number of independent confirmations that reduce a suspicion timeout to the shortest. */
  readonly confirmations: number;
  /** λ: each opinion is sent λ · ⌈log10(N+1)⌉ times. */
  readonly retransmitMultiplier: number;
  readonly gossipIntervalMs: number;
  readonly fanout: number;
  /** How long dead members still receive gossip, so that they can refute their death. */
  readonly gossipToTheDeadMs: number;
  /** How long dead members and those that left are remembered, and dead ones contacted again. */
  readonly deadRetentionMs: number;
  /** How long a member must be dead before another address may use its name. Null: only after it has left. */
  readonly deadReclaimMs: number | null;
  readonly pushPullIntervalMs: number;
  /** Interval for contacting dead members, or the seeds while no other member is alive. */
  readonly reconnectIntervalMs: number;
  /** The local health score ranges from 0 to this minus 1. 1 turns it off. */
  readonly localHealthMax: number;
  readonly nack: boolean;
  /** Adds the suspicion to pings and acks sent to the suspect, so that it can refute quickly. */
  readonly buddy: boolean;
  readonly streamFallback: boolean;
  /**
   * A tick later than this means that this process did not run, so all deadlines are postponed. Infinity turns it
   * off.
   */
  readonly stallMs: number;
  /**
   * If a member of a cluster with more than two hears no other member for this long, it suspects itself first. Infinity
   * turns it off.
   */
  readonly silenceMs: number;
  readonly packetBytes: number;
  readonly maxMembers: number;
}

export type SwimPreset = 'lan' | 'wan' | 'local';

const lan: SwimConfig = {
  probeIntervalMs: 1_000,
  probeTimeoutMs: 500,
  indirectProbes: 3,
  suspicionMultiplier: 4,
  suspicionMaxMultiplier: 6,
  confirmations: 3,
  retransmitMultiplier: 4,
  gossipIntervalMs: 200,
  fanout: 3,
  gossipToTheDeadMs: 30_000,
  deadRetentionMs: 86_400_000,
  deadReclaimMs: null,
  pushPullIntervalMs: 30_000,
  reconnectIntervalMs: 30_000,
  localHealthMax: 8,
  nack: true,
  buddy: true,
  streamFallback: true,
  stallMs: 500,
  silenceMs: 2_000,
  packetBytes: 1_400,
  maxMembers: 10_000,
};

const wan: Partial<SwimConfig> = {
  probeIntervalMs: 5_000,
  probeTimeoutMs: 2_500,
  suspicionMultiplier: 6,
  gossipIntervalMs: 500,
  fanout: 4,
  gossipToTheDeadMs: 60_000,
  pushPullIntervalMs: 60_000,
  stallMs: 3_000,
  silenceMs: 10_000,
};

/** For members on one machine: a killed one is declared dead within two to three seconds. */
const local: Partial<SwimConfig> = {
  probeIntervalMs: 250,
  probeTimeoutMs: 100,
  indirectProbes: 2,
  suspicionMaxMultiplier: 3,
  gossipIntervalMs: 50,
  gossipToTheDeadMs: 15_000,
  deadReclaimMs: 10_000,
  pushPullIntervalMs: 5_000,
  reconnectIntervalMs: 2_000,
  localHealthMax: 4,
  stallMs: 100,
  silenceMs: 500,
};

const presets: Record<SwimPreset, SwimConfig> = {
  lan,
  wan: { ...lan, ...wan },
  local: { ...lan, ...local },
};

/** A preset with changes. The agent uses the presets as they are. */
export function swimConfig(
  preset: SwimPreset,
  differences: Partial<SwimConfig> = {},
): Readonly<SwimConfig> {
  return Object.freeze({ ...presets[preset], ...differences });
}

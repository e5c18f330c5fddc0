// What the table says about one kind of problem.

import type { Problem } from '@skein/contracts';

/** What a problem says in one of its cases, and where that case differs from its kind. */
export interface ProblemCase extends Partial<
  Pick<ProblemKind, 'severity' | 'steps' | 'title' | 'isNote'>
> {
  readonly says: string;
}

/** One text, or one for each case. */
type Said = string | Readonly<Record<string, string | ProblemCase>>;

/** A report's values fill the words in braces, and its subject fills HOST, NETWORK and NAME. */
export interface ProblemKind<Code extends string = string> {
  /** Default: `warning`. */
  readonly severity?: Problem['severity'];
  /** What is wrong, for the reference. */
  readonly text: string;
  readonly remedy: string;
  /** What a raised problem says, followed by `remedy`. */
  readonly facts?: Said;
  /** In place of `facts`, if the problem has `steps` or its remedy depends on the case. */
  readonly message?: Said;
  readonly steps?: readonly ({ readonly run: string; readonly on?: 'HOST' } | 'boot HOST')[];
  /** Default: the host or the network of its subject. */
  readonly title?: string;
  /** The problems that cause it, wherever they are. */
  readonly follows?: readonly Code[];
  /** The problems that cause it if they concern one of its hosts. */
  readonly followsOnHost?: readonly Code[];
  /** It is normal for a moment, so no list has it before it has lasted this long. */
  readonly settleMs?: number;
  /** Until it has lasted this long, only a fresh list has it. Default: `usualPatienceMs`. */
  readonly patienceMs?: number;
  /** A fact about a set-up that works. Only a fresh list has it, for `skein doctor --all`. */
  readonly isNote?: true;
  /** `skein doctor` concludes it from a missing answer, which a busy machine causes too. */
  readonly restsOnTimeout?: true;
  /** Invariant (P13): only the command in its remedy ends it. */
  readonly cannotBeMuted?: true;
}

/** Longer than an election, or a restart of a process. */
export const usualPatienceMs = 10_000;
/** Longer than a reboot, or a redeploy of all hosts. */
export const rebootMs = 300_000;
/** Longer than an upgrade, or the maintenance of a host. */
export const maintenanceMs = 3_600_000;

// Creates the parts of a replica and connects them.

import type { Raft, RaftInput, RaftStatus, RestoredState } from '@skein/raft';
import type { Store, StoreReply, StoreRequest } from '@skein/store';
import { Members } from './members';
import { LeaderTasks } from './leader-tasks';
import { Patience } from './patience';
import { Proposals } from './proposals';
import { ReadRounds } from './read-rounds';
import { Rest } from './rest';
import type { ReplicaSettings } from './settings';
import { Snapshots } from './snapshots';
import { MemberReports } from './member-reports';
import { Transfers } from './transfers';
import type { Answer, MemberReport, ReplicaFact, ReplicaPorts } from './types';
import { Contacts } from './contacts';

/** What the components can use of the replica core. */
export interface CoreAccess {
  readonly settings: ReplicaSettings;
  readonly ports: ReplicaPorts;
  readonly raft: Raft;
  store(): Store;
  input(input: RaftInput): void;
  submit(request: StoreRequest, answer: Answer<StoreReply>): void;
  defer(): void;
  isReplaying(): boolean;
  ownReport(): MemberReport;
  said(fact: ReplicaFact): void;
}

export interface Components {
  readonly proposals: Proposals;
  readonly reads: ReadRounds;
  readonly leaderTasks: LeaderTasks;
  readonly snapshots: Snapshots;
  readonly members: Members;
  readonly reports: MemberReports;
  readonly transfers: Transfers;
  readonly contacts: Contacts;
  readonly patience: Patience;
  readonly rest: Rest;
}

export function componentsOf(whole: CoreAccess, restored: RestoredState): Components {
  const { settings, ports, raft, store } = whole;
  const nowMs = (): number => ports.clock.nowMs();
  const wallMs = (): number => ports.clock.wallMs();
  const status = () => raft.status();
  const said = (fact: ReplicaFact): void => whole.said(fact);
  const defer = (): void => whole.defer();
  const appliedIndex = (): number => store().appliedIndex;
  const own = (): MemberReport => whole.ownReport();
  const reads = new ReadRounds({
    ask: (context, leaseNowMs) => {
      const question = { kind: 'readIndex', context } as const;
      const isByLease = leaseNowMs !== undefined;
      whole.input(isByLease ? { ...question, lease: { nowMs: leaseNowMs } } : question);
    },
    appliedIndex,
    isReplaying: () => whole.isReplaying(),
    nowMs,
    defer,
  });
  const leaderTasks = new LeaderTasks(
    {
      store,
      nowMs,
      wallMs,
      submit: (request, answer) => whole.submit(request, answer),
      confirm: (answer) => reads.confirm(answer),
      said,
    },
    settings,
  );
  const reports = new MemberReports({
    own,
    voters: () => status().configuration.incoming,
    protocolVersion: () => store().status.protocolVersion,
    hashPoints: () => store().hashPoints,
    agreeOnProtocol: (version, done) => leaderTasks.agreeOnProtocol(version, done),
    raiseCorrupt: (replica, done) => leaderTasks.raiseCorrupt(replica, done),
    said,
  });
  const patience = new Patience({
    electionMs: settings.electionTicks * settings.tickMs,
    heartbeatMs: settings.heartbeatTicks * settings.tickMs,
  });
  return {
    reads,
    leaderTasks,
    proposals: new Proposals({
      propose: (proposals) => whole.input({ kind: 'propose', proposals }),
      wallMs,
      defer,
    }),
    snapshots: new Snapshots(
      {
        log: ports.log,
        appliedIndex,
        header: (index) => raft.snapshotHeader(index),
        source: () => store().beginSnapshot(),
        forget: (index) => whole.input({ kind: 'compact', index }),
        lateness: () => latenessOf(status()),
        said,
      },
      settings,
      restored.snapshot,
    ),
    members: new Members(
      {
        status,
        propose: (id, change) => whole.input({ kind: 'proposeConfiguration', id, change }),
        nowMs,
      },
      settings.promotesLearners,
    ),
    reports,
    rest: new Rest(settings, {
      status,
      nowMs,
      reportOf: (member) => reports.of(member),
      patience: () => patience.electionFactor,
      pauseTicks: (untilMs) => ports.pauseTicks(untilMs),
    }),
    transfers: new Transfers(settings.id, status),
    patience,
    contacts: new Contacts(
      settings.id,
      {
        status,
        nowMs,
        tell: (to, notice) => ports.tell(to, notice),
        checkConnection: (peer) => ports.checkConnection(peer),
        own,
        said,
      },
      // Halfway between a missed heartbeat and the earliest election.
      Math.ceil((settings.heartbeatTicks + settings.electionTicks) / 2),
    ),
  };
}

/** Voters are sorted by name, so each one gets a different value. */
function latenessOf({ id, configuration: { incoming } }: RaftStatus): number {
  const at = incoming.filter((each) => each < id).length;
  return at / (incoming.length + 1);
}

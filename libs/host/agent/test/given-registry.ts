// For tests of a runtime's plugin: the host's endpoints, with a registry whose answers are given. The host keeps no addresses.

import { Waiters, type Time } from '@skein/basics';
import type { Share } from '@skein/contracts';
import { silentLogger, type Messenger } from '@skein/messaging';
import type { Fault } from '@skein/problems';
import { Mailbox } from '../src/mailbox';
import { ManagerLink } from '../src/managers/manager-link';
import { HostEndpoints } from '../src/containers/host-endpoints';
import type { OwnEndpoint } from '../src/share/own-endpoint';
import { OwnUses } from '../src/share/own-uses';
import { UseReports } from '../src/managers/use-reports';
import { ShareIntake } from '../src/share/share-intake';

export interface GivenRegistry {
  readonly time: Time;
  /** Its arguments are the contract and the body. */
  readonly request: (contract: never, body: never) => Promise<unknown>;
  readonly share?: () => object;
  readonly faults?: () => readonly object[];
  /** The host has these uses from its disk, and no share yet. */
  readonly saved?: readonly OwnEndpoint[];
}

export { bareAgent } from './bare-agent';

const nothing = (): undefined => undefined;

/** The host is `h1`. It has not reached the cluster until `endpoints.cluster.connect` is called. */
export function withGivenRegistry(given: GivenRegistry): {
  endpoints: HostEndpoints;
  link: ManagerLink;
  own: OwnUses;
  committed: ShareIntake;
} {
  const { time, share = () => ({ networks: [], endpoints: [] }), faults = () => [] } = given;
  const messenger = { request: given.request } as Messenger;
  const common = { hostId: 'h1', bootId: 'boot', messenger, time, logger: silentLogger };
  const mailbox = new Mailbox();
  const link = new ManagerLink({ time, mailbox, aloneSince: undefined });
  link.update(true);
  const committed = new ShareIntake();
  const state = { ...common, mailbox, link, committed, waiters: new Waiters(time) };
  const saved = given.saved ?? [];
  const own = new OwnUses({ ...state, saved, writer: 'test', hasRebooted: false });
  const endpoints = new HostEndpoints({
    ...state,
    own,
    reports: new UseReports({ ...state, own }),
    committed: { isKnown: given.saved === undefined, revision: 1, share: committed.share },
    current: {
      get share() {
        return share() as Share;
      },
      endpoint: nothing,
      newlyKept: [],
    },
    status: {
      get faults() {
        return faults() as Fault[];
      },
    },
    mailbox: { program: () => Promise.resolve() },
    exchange: { told: () => Promise.resolve() },
    heartbeats: { isDrained: false },
    savedStart: { withinMs: 0 },
    ledger: { release: nothing },
  });
  return { endpoints, link, own, committed };
}

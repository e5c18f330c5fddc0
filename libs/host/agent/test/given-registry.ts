// For tests of a runtime's plugin: the host's endpoints, with a registry whose answers are given. The host keeps no addresses.

import type { Time } from '@skein/basics';
import type { AgentFault, Share } from '@skein/contracts';
import { silentLogger, type Messenger } from '@skein/messaging';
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
  const callbacks = {
    ask: nothing,
    save: nothing,
    onChange: nothing,
    program: nothing,
    onStep: nothing,
  };
  const link = new ManagerLink({
    ...callbacks,
    time,
    aloneSince: undefined,
    isAnswered: () => true,
  });
  link.update();
  const committed = new ShareIntake((each) => each);
  const own = new OwnUses({
    ...common,
    ...callbacks,
    committed,
    saved: given.saved ?? [],
    writer: 'test',
    hasRebooted: false,
    isOnItsWay: () => true,
  });
  const endpoints = new HostEndpoints({
    ...common,
    link,
    own,
    reports: new UseReports({ ...common, own, link, revision: () => 0, onOverdue: nothing }),
    programmer: {
      get share() {
        return share() as Share;
      },
      get faults() {
        return faults() as AgentFault[];
      },
      endpoint: nothing,
      refresh: () => Promise.resolve(),
    },
    exchange: { told: () => Promise.resolve() },
    isShareKnown: () => given.saved === undefined,
    isShareSaved: () => false,
    savedStartMs: () => 0,
    onDetach: nothing,
  });
  return { endpoints, link, own, committed };
}

// What a host knows and saves: its share, the uses that are newer, and whether a manager answers.
// It is loaded before the other parts of the agent are built, so all of them can read it.

import { Waiters } from '@skein/basics';
import { hashText, hashToHex } from '@skein/share';
import { ManagerLink } from './managers/manager-link';
import type { StatePorts } from './ports';
import { loadState, SavedState } from './saved/saved-state';
import { CurrentShare } from './share/current-share';
import { EndpointLedger } from './share/endpoint-ledger';
import { HeardUses } from './share/heard-uses';
import { OwnUses } from './share/own-uses';
import { RevivedHosts } from './share/revived-hosts';
import { ServiceLedger } from './share/service-ledger';
import { ShareIntake } from './share/share-intake';
import { Tunnel } from './tunnel/tunnel';

export type HostState = ReturnType<typeof loadHostState>;

/** Reads the files, and starts nothing. */
export function loadHostState(ports: StatePorts) {
  const { bootId, settings, files, kernel, underlay, messenger, mailbox, time, logger } = ports;
  const { self: hostId, netnsPrefix } = settings;
  const loaded = loadState(files.state, { hostId, bootId });
  const link = new ManagerLink({ aloneSince: loaded?.aloneSince, mailbox, time });
  const tunnel = new Tunnel({
    hostId,
    netnsPrefix,
    port: ports.tunnelPort,
    storage: files.tunnel,
    tcpRelay: ports.tcpRelay,
    kernel,
    underlay,
    messenger,
    mailbox,
    time,
    logger,
  });
  const committed = new ShareIntake((share) => tunnel.guard(share));
  const own = new OwnUses({
    hostId,
    committed,
    link,
    mailbox,
    writer: hashToHex(hashText(`${bootId} ${time.wallMs()} ${time.monotonicMs()}`)).slice(0, 8),
    leastVersion: loaded?.hasRebooted === true ? Math.floor(time.wallMs()) : 0,
    saved: loaded?.own ?? [],
    hasRebooted: loaded?.hasRebooted === true,
  });
  const heard = new HeardUses({ committed, mailbox, saved: loaded?.heard ?? [] });
  const revived = new RevivedHosts(committed, time, mailbox);
  const current = new CurrentShare(committed, [own, heard, revived]);
  const share = () => current.share;
  const { hasSandbox } = ports;
  return {
    ...ports,
    hostId,
    netnsPrefix,
    loaded,
    link,
    tunnel,
    committed,
    own,
    heard,
    revived,
    current,
    share,
    saved: new SavedState({
      hostId,
      bootId,
      file: files.state,
      loaded,
      committed,
      own,
      heard,
      link,
    }),
    ledger: new EndpointLedger({ hostId, storage: files.endpoints, share, hasSandbox }),
    services: new ServiceLedger(files.services, share),
    /** Checked when the share, the link to the managers or a report has changed. */
    waiters: new Waiters(time),
  };
}

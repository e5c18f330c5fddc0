// What an agent tells programs on its own machine, which may have no gateway: `skein agent install` and `skein doctor`.

import type { Held } from '@skein/share';
import type { HostFault } from './faults';
import type { ReportedProblem } from './problems';
import type { Reachability } from './reachability';

export interface LocalStatus {
  readonly host: string;
  /** Why the host is not up. Absent: the registry answers it, and has sent its share. */
  readonly trouble?: string | undefined;
  /** The code of the error with which its last request to the registry has failed. */
  readonly troubleCode?: string | undefined;
  readonly isDrained?: true;
  /** The registry answers it, but sends no share until all hosts have reported their endpoints. */
  readonly awaitsRestore?: true;
  /** No manager answers, and the host runs from its saved state. Milliseconds since the epoch. */
  readonly withoutManagerSince?: number | undefined;
  /** The holders of this host's addresses, by the name of the network. */
  readonly addresses?: Readonly<Record<string, Held>>;
  readonly faults: readonly HostFault[];
  readonly problems?: readonly ReportedProblem[];
  /** The worst path to each host, with the name of its network. */
  readonly paths: readonly Reachability[];
  /** The hosts of `paths` that do not answer gossip either. */
  readonly silentHosts?: readonly string[];
  /** The other hosts of its networks that the cluster counts as down. No path to them is tested. */
  readonly downHosts?: readonly string[];
}

// Chooses the random faults of a run. Two sequences run at the same time: one for managers, services and NATS, one for hosts. Which process
// is the leader or the active replica is found out when the fault happens.

import type { Random } from '@skein/simulation';
import { hostIds, managerIds } from './plan';

/** A process by name or by its current role. */
export type Victim =
  | { readonly is: 'process'; readonly name: string }
  /** A manager, or a member of etcd if that is the store. */
  | { readonly is: 'manager'; readonly id: string }
  | { readonly is: 'leader' }
  | { readonly is: 'activeRegistry' }
  | { readonly is: 'ipamHolder' };

export type CutShape = 'cut' | 'deaf' | 'mute';

export type Fault =
  | { readonly kind: 'kill'; readonly victims: readonly Victim[]; readonly forMs: number }
  | { readonly kind: 'pause'; readonly victims: readonly Victim[]; readonly forMs: number }
  /** Cuts the process off from all others. */
  | {
      readonly kind: 'cut';
      readonly victims: readonly Victim[];
      readonly shape: CutShape;
      readonly forMs: number;
    }
  | { readonly kind: 'cutUnderlay'; readonly host: string; readonly forMs: number }
  | { readonly kind: 'reboot'; readonly host: string; readonly forMs: number }
  | { readonly kind: 'deleteRows'; readonly host: string }
  | { readonly kind: 'drain'; readonly host: string; readonly forMs: number };

const named = (name: string): Victim => ({ is: 'process', name });
const managerOf = (id: string): Victim => ({ is: 'manager', id });

/** The next fault of managers, services or NATS. */
export function nextSteeringFault(random: Random): Fault {
  const forMs = random.between(100, 3_000);
  const dice = random.next();
  const way = random.next();
  const shape = random.pick(['cut', 'cut', 'deaf', 'mute'] as const);
  const manager = random.chance(0.5)
    ? ({ is: 'leader' } as const)
    : managerOf(random.pick(managerIds));
  const service = random.pick<Victim>([
    named('ipam'),
    named('ipam-2'),
    named('registry'),
    named('registry-2'),
    { is: 'activeRegistry' },
    { is: 'activeRegistry' },
    { is: 'ipamHolder' },
    { is: 'ipamHolder' },
  ]);
  const on = (victims: readonly Victim[]): Fault => {
    if (way < 0.5) return { kind: 'kill', victims, forMs };
    if (way < 0.75) return { kind: 'pause', victims, forMs };
    return { kind: 'cut', victims, shape, forMs };
  };
  if (dice < 0.3) return on([manager]);
  if (dice < 0.65) return on([service]);
  if (dice < 0.72) return on([named('gateway')]);
  if (dice < 0.79) return { kind: way < 0.6 ? 'kill' : 'pause', victims: [named('nats')], forMs };
  const app = random.pick(['ipam', 'registry']);
  if (dice < 0.88) return on([named(app), named(`${app}-2`)]);
  if (dice < 0.94) return on([manager, { is: 'activeRegistry' }, { is: 'ipamHolder' }]);
  const [one = 'm1', two = 'm2'] = random.shuffle(managerIds);
  return on([managerOf(one), managerOf(two)]);
}

/** The next fault of a host. Most do not affect its data plane. */
export function nextHostFault(random: Random): Fault {
  const host = random.pick(hostIds);
  const victims = [named(`agent-${host}`)];
  const shortMs = random.between(100, 2_500);
  const longMs = random.between(7_000, 12_000);
  const dice = random.next();
  const forMs = random.chance(0.25) ? longMs : shortMs;
  if (dice < 0.3) return { kind: 'kill', victims, forMs };
  if (dice < 0.5) return { kind: 'pause', victims, forMs };
  if (dice < 0.65) return { kind: 'cut', victims, shape: 'cut', forMs };
  if (dice < 0.75) return { kind: 'cutUnderlay', host, forMs: shortMs };
  if (dice < 0.83) return { kind: 'reboot', host, forMs: random.chance(0.5) ? longMs : shortMs };
  if (dice < 0.94) return { kind: 'deleteRows', host };
  return { kind: 'drain', host, forMs: shortMs };
}

// Registers the host once NATS is connected, and keeps the registry informed until the agent stops.

import type { Agent, AgentEvent } from '@skein/agent';
import { kernelRepairedEvent } from '@skein/contracts';
import { buildInfo } from '@skein/machine';
import { defaultVxlanPort } from '@skein/problems';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { machineId } from '../identity/machine-id';
import type { LateMessenger } from './late-messenger';
import { PublicAddress } from './public-address';
import type { RemoteManagers } from '../upkeep/remote-managers';

export function natsPart(
  config: HostAgentConfig,
  { heartbeats, state }: Agent,
  late: LateMessenger,
  remote: RemoteManagers | undefined,
): HostPart {
  const { hostId, vtep, vxlanPort } = config;
  const { version } = buildInfo;
  const seenAddress = (): string | undefined =>
    late.current && (remote?.seenAddress(late.current) ?? late.current.seenAddress);
  const publicAddress = new PublicAddress(config, seenAddress);
  const announceRepair = (event: AgentEvent): void => {
    if (event.kind !== 'repaired') return;
    const { kind, networkId, reason, count } = event.repair;
    const summary = count === 1 ? reason : `${reason}, and ${count - 1} more`;
    const facts = { hostId, networkId: networkId ?? 'host', kind, reason: summary };
    state.logger.info(event.repair, 'kernel repaired');
    late.current?.publishEvent(kernelRepairedEvent, { at: Date.now(), ...facts });
  };
  return {
    natsConnected: (messenger) => {
      late.current = messenger;
      publicAddress.update();
      messenger.onStatus((status) => {
        state.mailbox.post({ kind: 'natsChanged' });
        if (status !== 'connected') return;
        if (publicAddress.update()) heartbeats.renew();
        heartbeats.reconnected();
      });
      heartbeats.start();
    },
    stop: () => heartbeats.announceStop(),
    event: announceRepair,
    registration: () => ({
      name: config.hostName,
      machine: config.machineId ?? machineId(vtep),
      version,
      labels: config.hostLabels,
      ...publicAddress.registration,
      ...(config.tunnelOnly && { isTunnelOnly: true }),
    }),
    heartbeat: () => ({ version, ...(vxlanPort !== defaultVxlanPort && { vxlanPort }) }),
  };
}

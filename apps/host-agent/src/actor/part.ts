// The actor of libs/host/agent, which brings the kernel to the share, and its requests over NATS.

import { Agent, loadHostState } from '@skein/agent';
import type { AgentPorts, HostState, StatePorts } from '@skein/agent';
import { systemTime } from '@skein/machine';
import { resolverPrefix } from '@skein/names';
import { isNamespace } from '@skein/netlink';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { hasIpv6 } from '../underlay/underlay';
import { HeartbeatController } from './heartbeat.controller';
import { KeptEndpointsController } from './kept-endpoints.controller';
import { ShareController } from './share.controller';
import { TunnelController } from './tunnel.controller';

export function loadState(
  config: HostAgentConfig,
  ports: Omit<StatePorts, 'bootId' | 'settings' | 'tunnelPort' | 'hasSandbox' | 'time'>,
): HostState {
  const { hostId: self, bootId, vtep, vxlanPort, tunnelPort, netnsPrefix, httpsTargets } = config;
  const anycast = [resolverPrefix];
  const hasProbes = hasIpv6();
  const settings = { self, vtep, vxlanPort, netnsPrefix, hasProbes, anycast, httpsTargets };
  const time = systemTime;
  return loadHostState({ ...ports, bootId, settings, tunnelPort, hasSandbox: isNamespace, time });
}

export function actorPart(
  { reconcileMs, waitForManager }: HostAgentConfig,
  state: HostState,
  ports: Omit<AgentPorts, 'reconcileMs' | 'waitsForManager'>,
): HostPart & { agent: Agent } {
  const agent = new Agent(state, { ...ports, reconcileMs, waitsForManager: waitForManager });
  const { pushes, heartbeats, endpoints } = agent;
  return {
    agent,
    controllers: [ShareController, HeartbeatController, TunnelController, KeptEndpointsController],
    providers: [agent, pushes, heartbeats, endpoints, state.tunnel],
    start: () => agent.start(),
    stop: () => agent.stop(),
  };
}

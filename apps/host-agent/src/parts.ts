// The parts of a host. A feature is a folder with a `part.ts`, and a line here. Parts start from
// the top down, and stop from the bottom up. A part can be given only parts above it.

import { Mailbox } from '@skein/agent';
import { systemTime } from '@skein/machine';
import { FailingTasks, type Logger } from '@skein/messaging';
import { report } from '@skein/problems';
import { actorPart, loadState } from './actor/part';
import { clusterTestPart } from './cluster-test/part';
import { devicesPart } from './devices/part';
import { discoveryPart } from './discovery/part';
import { edgePart } from './edge/part';
import { egressPart } from './egress/part';
import { explainPart } from './explain/part';
import { filesPart } from './files/part';
import { flowsPart } from './flows/part';
import { forwardsPart } from './forwards/part';
import type { HostAgentConfig } from './host-agent.config';
import type { HostPart } from './host-part';
import { lostPortsPart } from './lost-ports/part';
import { machinePart } from './machine/part';
import { membershipPart } from './membership/part';
import { namesPart } from './names/part';
import { LateMessenger } from './nats/late-messenger';
import { natsPart } from './nats/part';
import { RemoteManagers } from './upkeep/remote-managers';
import { netlinkPart } from './netlink/part';
import { probesPart } from './probes/part';
import { problemsPart } from './problems/part';
import { rootlessPart } from './rootless/part';
import {
  containerParts,
  dockerBridgePart,
  dockerParts,
  enrolmentPart,
  scriptParts,
} from './runtimes/part';
import { statusPart } from './status/part';
import { underlayPart } from './underlay/part';
import { upkeepPart } from './upkeep/part';
import { uplinkPart } from './uplink/part';

/** Reads the host's files, and starts nothing. */
export function buildParts(config: HostAgentConfig, plainLogger: Logger) {
  const tasks = new FailingTasks(systemTime);
  const logger = tasks.withLogger(plainLogger);
  const mailbox = new Mailbox();
  const messenger = new LateMessenger(mailbox);
  const parts: HostPart[] = [];
  const add = <Added extends HostPart>(part: Added): Added => {
    parts.push(part);
    return part;
  };

  // The disk and the kernel.
  const { files, unsaved } = add(filesPart(config, logger));
  const { kernel, watch } = add(netlinkPart(config, files, logger));
  const { underlay } = add(underlayPart(config, kernel, mailbox, logger));
  const remote = RemoteManagers.of(config, logger);
  const local = { files, kernel, underlay, mailbox, messenger, logger };
  const state = loadState(config, { ...local, tcpRelay: remote });
  const { openBridges } = add(uplinkPart(config, state));

  // The other hosts.
  add(upkeepPart(config, state, unsaved, remote));
  const { prober } = add(probesPart(state, kernel, underlay));
  const { egress, source: egressSource } = add(egressPart(state, kernel));
  const { gossip, gossipPort, swarm, sealing } = add(
    membershipPart(config, state, kernel, unsaved),
  );

  // The actor, and the containers.
  const { names } = add(namesPart(config, state));
  const bridge = add(dockerBridgePart(config, state));
  const { dockerBridge } = bridge;
  const ports = { parts, watch, openBridges, peers: prober, sealing, names, dockerBridge };
  const { agent } = add(actorPart(config, state, { ...ports, egress: egressSource }));
  const enrolment = add(enrolmentPart(agent));
  const { docker, parts: ofDocker } = dockerParts(config, agent, {
    enrolment,
    names,
    bridge,
    swarm,
  });
  const { podman, parts: ofScript } = scriptParts(config, agent, { enrolment, names });
  parts.push(...ofDocker, ...ofScript);
  const rootless = add(rootlessPart(config, agent, names));
  parts.push(...containerParts(config, agent, [docker ?? { down: [] }, podman, rootless]));
  add(discoveryPart(config, state, gossip));
  add(devicesPart(files.deviceKey));
  const { edge } = add(edgePart(config, agent, gossip));

  // The operators' tools.
  add(forwardsPart(state, kernel, messenger));
  add(clusterTestPart(config, state, names));
  const { traces } = add(explainPart(agent, kernel, names, { bridge: dockerBridge, egress }));
  const { flows } = add(flowsPart(state, kernel, names, traces, config.stateDir));
  add(lostPortsPart(agent, gossipPort));
  add(machinePart(config, state, messenger));
  const { problemWatch } = add(problemsPart(state, parts, names, flows));
  add({ problems: () => tasks.failures().map((failure) => report('task_failing', failure)) });
  add(statusPart(config, agent, { kernel, gossip, prober, problemWatch, edge, docker }));

  // The host registers when all other parts have had NATS.
  add(natsPart(config, agent, messenger, remote));
  return { parts, agent, underlay, unsaved, remote };
}

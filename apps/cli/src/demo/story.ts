// The steps of the demo in order. Each step checks its result, and the demo fails if a check does.

import type { Feature } from '@skein/contracts';
import type { Observation } from './report';
import type { Stage } from './stage';
import { learnPolicy } from './step-policy';
import { publishPort, redeployService } from './step-service';
import * as attach from './steps-attach';
import * as failure from './steps-failure';

export interface Step {
  readonly id: string;
  readonly title: string;
  /** The step is skipped if the hosts lack one of these features. */
  readonly needs?: readonly Feature[];
  run(stage: Stage): Promise<Observation>;
}

/** `members` is the name of the store's members in the titles, such as `managers`. */
export const demoSteps = (members: string): readonly Step[] => [
  { id: 'elect', title: `Elect a leader among three ${members}`, run: attach.electLeader },
  { id: 'create-network', title: 'Create the network web', run: attach.createNetwork },
  { id: 'attach', title: 'Attach containers a and b on two hosts', run: attach.attachTwo },
  { id: 'ping-by-name', title: 'Ping b from a by name, over VXLAN', run: attach.pingByName },
  { id: 'attach-many', title: 'Attach 200 endpoints at once', run: attach.attachMany },
  { id: 'kill-leader', title: 'Kill the leader', run: failure.killLeader },
  { id: 'kill-agent', title: 'Kill and restart the agent of a host', run: failure.killAgent },
  { id: 'repair', title: 'Delete a forwarding entry by hand', run: failure.repairRow },
  { id: 'refuse', title: 'Request an address that is in use', run: failure.refuseTaken },
  {
    id: 'redeploy',
    title: 'Replace the backend of a service',
    needs: ['services'],
    run: redeployService,
  },
  {
    id: 'publish',
    title: 'Publish a port on every host',
    needs: ['services', 'ports'],
    run: publishPort,
  },
  {
    id: 'policy',
    title: 'Learn a policy from the traffic, and enforce it',
    needs: ['policy'],
    run: learnPolicy,
  },
  { id: 'leave', title: 'Detach all endpoints', run: failure.leave },
  {
    id: 'restart',
    title: `Kill all ${members} and restart them from disk`,
    run: failure.restartManagers,
  },
  { id: 'look-back', title: 'Look up the earlier holder of an address', run: failure.lookBack },
];

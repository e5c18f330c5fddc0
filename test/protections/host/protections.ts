// The rows of the table: what a host keeps closed, and how to see on the wire or in the kernel whether it is open.

import { expect } from '@jest/globals';
import { agentNetnsPrefix } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { hostAddresses } from '../../docker/swarm-stack';
import type { Project } from './project';

export interface Protection {
  open?(project: Project): Promise<unknown>;
  close(project: Project): Promise<unknown>;
  isOpen(project: Project): Promise<boolean>;
}

const network = 'shop-default';
const leave = `ping -c 1 ${hostAddresses.h3}`;
const jobRule = `${network} --from service=job --to service=db --port 80`;

/** By its address, so that a name that does not resolve is not taken for a closed connection. */
async function reachesDatabase(project: Project, client: string): Promise<boolean> {
  const address = await project.docker.addressOf('h2', 'db', 'shop_default');
  return address !== '' && project.succeeds('h1', client, `wget -qO- http://${address}/hostname`);
}

async function pingsAny(project: Project, ...targets: string[]): Promise<boolean> {
  const pings = targets.map((target) => project.succeeds('h2', 'exposed', `ping -c 1 ${target}`));
  return (await Promise.all(pings)).includes(true);
}

/** They are opened and closed in this order. */
export const protections: Readonly<Record<string, Protection>> = {
  internal: {
    close: async (project) => {
      await project.compose('h2', 'down');
      await eventually(async () =>
        expect((await project.docker.stack.call('GET', '/v1/networks/shop-vault')).status).toBe(
          404,
        ),
      );
      project.vault = { internal: true };
      await project.compose('h2', 'up');
    },
    isOpen: (project) => project.succeeds('h2', 'sealed', leave),
  },
  'no outbound traffic': {
    open: (project) => project.skein(`network update ${network} --outbound`),
    close: (project) => project.skein(`network update ${network} --no-outbound`),
    // Docker gives containers of such a network its own bridge, so this looks at Skein's way out.
    isOpen: (project) => hasDevice(project, 'up0'),
  },
  encryption: {
    close: (project) => project.skein(`network update ${network} --encrypted`),
    isOpen: (project) => hasDevice(project, 'vxlan0'),
  },
  'the policy deny': {
    close: async (project) => {
      await project.skein(`policy allow ${network} --from service=front --to service=db --port 80`);
      await project.skein(`policy allow ${network} --from outside --to service=db --port 80`);
      await project.skein(`network update ${network} --policy deny`);
    },
    isOpen: (project) => reachesDatabase(project, 'stranger'),
  },
  'a deleted rule': {
    open: (project) => project.skein(`policy allow ${jobRule}`),
    close: async (project) => {
      const rules = [
        { from: 'service=front', to: 'service=db', ports: [80] },
        { from: 'outside', to: 'service=db', ports: [80] },
      ];
      const answer = await project.docker.stack.call('POST', `/v1/networks/${network}/policy`, {
        rules,
      });
      expect(answer).toMatchObject({ status: 200 });
    },
    isOpen: (project) => reachesDatabase(project, 'job'),
  },
  'the way out of -p': {
    close: async (project) => {
      await project.skein('policy allow shop-edge --from any --to domain=allowed.test');
      await project.skein('network update shop-edge --policy deny');
    },
    isOpen: (project) => pingsAny(project, hostAddresses.h3),
  },
  "the way out through Docker's bridge": {
    close: (project) => project.skein('network update shop-inward --policy deny'),
    isOpen: (project) => project.succeeds('h2', 'bridged', `ping -c 1 ${hostAddresses.h3}`),
  },
  'a deleted rule by domain name': {
    open: (project) =>
      project.skein('policy allow shop-edge --from any --to domain=former.test --name former'),
    close: (project) => project.skein('policy delete shop-edge former'),
    isOpen: (project) => pingsAny(project, 'former.test', hostAddresses.h1),
  },
  'an unpublished port': {
    open: (project) => project.skein(`service publish ${network} db 8432:80`),
    close: (project) => project.skein(`service unpublish ${network} db 8432`),
    isOpen: async ({ control }) => {
      const url = `http://${hostAddresses.h2}:8432/hostname`;
      const argv = ['timeout', '1', 'busybox', 'wget', '-qO-', url];
      return (await control.call('run', { netns: 'host-h3', argv })).code === 0;
    },
  },
};

/** In the namespace of the network on h2. */
async function hasDevice({ control, vni }: Project, device: string): Promise<boolean> {
  const argv = ['ip', '-n', `${agentNetnsPrefix('h2')}${vni}`, 'link', 'show', device];
  return (await control.call('run', { world: true, argv })).code === 0;
}

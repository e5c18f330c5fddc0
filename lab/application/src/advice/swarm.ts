// The advice of the commands that enable and disable the plugin for Docker Swarm.

import { soon } from '../checks';
import { busyboxArchive } from '../host-setup';
import type { Story } from './reader';

export const swarm: Story = {
  async init(reader) {
    await reader.addMachines('h1');
    await reader.run('h1', 'systemctl start docker; docker swarm init; skein init');
    await reader.skein('docker disable-swarm');
  },

  async 'stopped-agent'(reader) {
    await reader.run('h1', 'systemctl stop skein-agent skein-plugin-proxy');
    const refusal = await reader.refused('h1', 'skein docker enable-swarm');
    await reader.follow('h1', { 'docker/docker-swarm: systemctl start': refusal });
    await reader.skein('docker enable-swarm');
  },

  async 'running-service'(reader) {
    await reader.run('h1', `skein network create web; ${busyboxArchive} | docker import - busybox`);
    await soon(() => reader.run('h1', 'docker network inspect web_swarm'));
    const options = '--detach --no-resolve-image --init --network web_swarm';
    await reader.run('h1', `docker service create ${options} busybox sleep 3600`);
    await reader.untilPrints('h1', 'docker ps', 'sleep 3600');
    const refusal = await reader.refused('h1', 'skein docker disable-swarm');
    await reader.follow('h1', { 'docker/docker-swarm: docker node': refusal }, { NODE: 'h1' });
    await soon(() => reader.skein('docker disable-swarm'));
  },
};

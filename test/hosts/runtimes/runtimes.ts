// What differs between the runtimes for somebody who uses them. Each has a host of its own.

import type { HostId } from '@skein/application';

export interface Runtime {
  /** The names of its networks begin with it. */
  readonly id: 'docker' | 'podman' | 'rootless';
  readonly title: string;
  readonly host: HostId;
  readonly command: 'docker' | 'podman';
  readonly compose: string;
  /** Compose joins project, service and number with it to name a container. */
  readonly composeJoint: '-' | '_';
  /** Absent: root. Skein ends the names of a user's containers and projects with `user-NAME`. */
  readonly user?: string;
  readonly systemctl: string;
  /** The unit of the system that serves the runtime's API to the agent, and its socket. */
  readonly api: { readonly unit: string; readonly socket: string };
}

const podman = {
  command: 'podman',
  compose: 'podman-compose',
  composeJoint: '_',
} as const;

export const docker: Runtime = {
  id: 'docker',
  title: 'Docker',
  host: 'h2',
  command: 'docker',
  // Debian's release is too old for `pre_start`.
  compose: '/usr/local/bin/docker-compose',
  composeJoint: '-',
  systemctl: 'systemctl',
  api: { unit: 'docker.service', socket: '/run/docker.sock' },
};

export const runtimes: readonly Runtime[] = [
  docker,
  {
    ...podman,
    id: 'podman',
    title: 'Podman',
    host: 'h3',
    systemctl: 'systemctl',
    api: { unit: 'podman.service', socket: '/run/podman/podman.sock' },
  },
  {
    ...podman,
    id: 'rootless',
    title: 'rootless Podman',
    host: 'h4',
    user: 'alice',
    systemctl: 'systemctl --user',
    api: { unit: 'skein-podman@1000.service', socket: '/run/skein-podman/1000.sock' },
  },
];

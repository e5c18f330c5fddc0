// The loads of nginx on a path between hosts. wrk is the client, and each end has one processor.

import { ownProcessors } from '../dataplane/processors';
import { inNetworkOf } from './sides';

export interface HttpLoad {
  readonly name: string;
  readonly title: string;
  readonly options: string;
  /** A round is this many times as long as that of other figures. */
  readonly length: number;
  /** The least ratios to Swarm: directly, and through a service address under `deny`. */
  readonly goals: { readonly direct: number; readonly service: number };
}

export const httpLoads: readonly HttpLoad[] = [
  {
    name: 'kept',
    title: '32 kept connections',
    options: '-c 32',
    length: 1,
    goals: { direct: 1.2, service: 1.15 },
  },
  {
    name: 'many',
    title: '4,000 kept connections',
    options: '-c 4000',
    length: 3,
    goals: { direct: 1.1, service: 1 },
  },
  {
    name: 'new',
    title: 'a new connection for each request',
    options: `-c 32 -H 'Connection: close'`,
    length: 1,
    goals: { direct: 1.25, service: 0.9 },
  },
];

const openFiles = 20_000;
const [clientProcessor, serverProcessor] = ownProcessors() ?? [0, 0];

/** It answers each request with 1,000 bytes. */
const configuration = `daemon off; error_log /dev/null; worker_rlimit_nofile ${openFiles};
  events { worker_connections 12000; }
  http { access_log off; keepalive_requests 1000000;
    server { listen 80 backlog=4096; return 200 ${'0'.repeat(1_000)}; } }`;

/** Returns the command that starts nginx in the network of a container. */
export function startNginx(container: string): string {
  const nginx = `nginx -c /run/bench.conf -g 'pid /run/${container}.pid;'`;
  return `echo '${configuration}' >/run/bench.conf
    systemd-run -q taskset -c ${serverProcessor} ${inNetworkOf(container, nginx)}`;
}

/** Returns the command that puts the load on an address from the network of a container. */
export function runWrk(
  container: string,
  address: string,
  load: HttpLoad,
  seconds: number,
): string {
  const wrk = `wrk -t 1 -d ${load.length * seconds} ${load.options} http://${address}/`;
  const pinned = `taskset -c ${clientProcessor} ${wrk}`;
  // The closed connections of earlier rounds would make the search for free ports take seconds.
  const forget = inNetworkOf(container, 'sysctl -qw net.ipv4.tcp_max_tw_buckets=0');
  return `ulimit -n ${openFiles}; ${forget}; ${inNetworkOf(container, pinned)}`;
}

export function requestsPerSecondIn(wrkOutput: string): number {
  if (/Non-2xx|(connect|read|write) [1-9]/.test(wrkOutput))
    throw new Error(`Some requests failed: ${wrkOutput}`);
  return Number(/Requests\/sec: +(\S+)/.exec(wrkOutput)?.[1]);
}

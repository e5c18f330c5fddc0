// What the run sets up. The network `secret` has a client on h1, a backend of a service on h2, and its port published on h3, which has no
// endpoint. A clear network keeps the VXLAN port of h1 and h2 open.

import type { Asked, Stack } from '@skein/harness';
import {
  agentNetnsPrefix,
  netnsOfContainer,
  netnsOfHost,
  underlayPort,
} from '@skein/local-cluster';
import { lastingProblems } from '@skein/waiting';
import { bare } from '../ledger';
import type { Station } from './underlay-tap';
import type { WitnessClient } from './witness';
import { witnessPort, type Path } from './witness-main';

export const hostIds = ['h1', 'h2', 'h3'] as const;
export type Host = (typeof hostIds)[number];
export const patienceMs = 60_000;

const groups = ['239.81.0.1', 'ff05::81'];
const publishedPort = 4_901;
/** The underlay has no IPv6, so h3 gets an address at which to call its own port. */
const entryAddress = 'fd81:9::3';

interface Container extends Station {
  readonly name: string;
  readonly address6: string;
}

export class Scene {
  #vni = 0;
  #lives = 0;
  readonly #hosts = new Map<Host, Station>();
  readonly #containers = new Map<Host, Container>();

  constructor(
    private readonly world: Stack,
    private readonly witness: WitnessClient,
  ) {}

  get #control() {
    return this.world.cluster.control;
  }

  /** The namespace of `secret` on a host. */
  netnsOn(host: Host): string {
    return `${agentNetnsPrefix(host)}${this.#vni}`;
  }

  /** Repeats the request until it succeeds, and returns the body of the answer. */
  async ask<Body>(method: Asked['method'], path: string, body?: object): Promise<Body> {
    let answer: unknown;
    const [fault] = await lastingProblems(async () => {
      const {
        status,
        code,
        body: given,
      } = await this.world.rest.ask({ method, path, body, timeoutMs: patienceMs });
      answer = given;
      return code === '' ? [] : [`${method} ${path}: ${status} ${JSON.stringify(given)}`];
    }, patienceMs);
    if (fault !== undefined) throw new Error(fault);
    return answer as Body;
  }

  async open(): Promise<void> {
    const subnets = [{ cidr: '10.81.1.0/24' }, { cidr: 'fd81:1::/64' }];
    const secret = { name: 'secret', subnets, multicast: true, services: 'vip', fastPath: true };
    this.#vni = (await this.ask<{ vni: number }>('POST', '/v1/networks', secret)).vni;
    await this.ask('POST', '/v1/networks', { name: 'plain' });
    await this.ask('POST', '/v1/networks/secret/services', { name: 'app' });
    const ports = [`${publishedPort}:${witnessPort}/udp`];
    await this.ask('POST', '/v1/networks/secret/services/app/ports', { ports });
    await this.world.output(
      ['ip', 'addr', 'add', `${entryAddress}/128`, 'dev', 'lo'],
      netnsOfHost('h3'),
    );
    await this.witness.call('open', netnsOfHost('h3'));
    for (const host of ['h1', 'h2'] as const) {
      const shown = await this.world.output(
        ['ip', '-j', 'addr', 'show', 'eth0'],
        netnsOfHost(host),
      );
      const [{ address: mac, addr_info }] = JSON.parse(shown);
      this.#hosts.set(host, { mac, address: addr_info[0].local });
      await this.startContainer(host);
    }
  }

  async startContainer(host: Host): Promise<void> {
    if (host === 'h3') return;
    this.#lives += 1;
    const name = `on-${host}-${this.#lives}`;
    const { netns } = await this.#control.call('addContainer', { name });
    const endpoint = { host, name, sandbox: { netns } };
    const service = host === 'h2' ? { service: 'app' } : {};
    const { mac, addresses } = await this.ask<{ mac: string; addresses: string[] }>(
      'POST',
      '/v1/networks/secret/endpoints',
      { ...endpoint, ...service },
    );
    const [address = '', address6 = ''] = addresses.map(bare);
    this.#containers.set(host, { name, mac, address, address6 });
    await this.#control.call('addContainer', { name: `${name}-plain` });
    await this.ask('POST', '/v1/networks/plain/endpoints', {
      ...endpoint,
      sandbox: { netns: `${netns}-plain` },
    });
    await this.world.output(
      ['ip', 'route', 'add', '224.0.0.0/4', 'dev', 'eth0'],
      netnsOfContainer(name),
    );
    await this.witness.call('open', netnsOfContainer(name), groups);
    await this.#aim();
  }

  async endContainer(host: Host): Promise<void> {
    const name = this.#containers.get(host)?.name;
    if (name === undefined) return;
    await this.witness.call('close', netnsOfContainer(name));
    for (const each of [name, `${name}-plain`])
      await this.#control.call('removeContainer', { name: each });
  }

  /** Tells the witness the present addresses. */
  async #aim(): Promise<void> {
    const [client, backend] = [this.#containers.get('h1'), this.#containers.get('h2')];
    if (client === undefined || backend === undefined) return;
    const service = await this.ask<{ addresses: string[] }>(
      'GET',
      '/v1/networks/secret/services/app',
    );
    const [from, to] = [netnsOfContainer(client.name), netnsOfContainer(backend.name)];
    const paths = (name: string, addresses: readonly string[], more: Partial<Path> = {}): Path[] =>
      addresses.map((address) => ({
        name: `${name}, ${address.includes(':') ? 'IPv6' : 'IPv4'}`,
        from,
        to,
        address,
        port: witnessPort,
        ...more,
      }));
    const end = (host: Host, container: Station) => ({
      host: this.#hosts.get(host) as Station,
      container,
    });
    const [one, two, vni] = [end('h1', client), end('h2', backend), this.#vni];
    await this.witness.call(
      'use',
      [
        ...paths('unicast', [backend.address, backend.address6]),
        ...paths('multicast', groups, { isMulticast: true }),
        ...paths('service address', service.addresses),
        ...paths('published port', ['127.0.0.1', entryAddress], {
          from: netnsOfHost('h3'),
          port: publishedPort,
        }),
      ],
      [
        { port: underlayPort('h2'), vni, from: one, to: two },
        { port: underlayPort('h1'), vni, from: two, to: one },
      ],
    );
  }
}

import { describe, expect, it } from '@jest/globals';
import { defaultPorts, type HostDescription } from '@skein/install';
import { planFor, planLines, type Situation } from './plan';
import { destinationOf } from '../ssh/ssh';
import type { Answer, Path } from './probes';
import { startingPoint } from './starting-point';
import type { Machine } from './survey';

const version = '0.9.0';

function machine(name: string, address: string, more: Partial<Machine> = {}): Machine {
  return {
    destination: name,
    name,
    architecture: 'amd64',
    packageKind: 'deb',
    freeMib: 9_000,
    isUp: false,
    isHeld: false,
    isDpkgInterrupted: false,
    isUnfinished: false,
    hasProxy: false,
    hasRuntime: true,
    hasFirewall: false,
    addresses: [{ device: 'eth0', address }],
    sshPort: '22',
    sshKeys: [],
    ...more,
  };
}

const server = (n: number, more?: Partial<Machine>) => machine(`h${n}`, `192.0.2.${n}`, more);
const atHome = machine('home', '192.168.1.2');

function member(n: number, managerCount: number, more: Partial<Machine> = {}, clusterId = 'one') {
  const managers = [1, 2, 3]
    .slice(0, managerCount)
    .map((at) => ({ id: `h${at}`, address: `192.0.2.${at}` }));
  const role = n <= managerCount ? 'manager' : 'worker';
  const place = { hostId: `h${n}`, address: `192.0.2.${n}`, ports: defaultPorts };
  const host: HostDescription = { format: 1, ...place, role, clusterId, managers };
  return server(n, { host, version, isUp: true, ...more });
}

/** Undefined: as usual. */
type Answers = (from: string, address: string) => Answer[] | undefined;

/** Usually, nobody reaches an address in 192.168.0.0/16, and all others answer. */
function pathsOf(machines: readonly Machine[], answers?: Answers): Path[] {
  const usual = (address: string): Answer[] =>
    address.startsWith('192.168.') ? [] : ['ssh', 'ping', 'gateway', 'https'];
  return machines.flatMap((from) =>
    machines.flatMap((to) =>
      [...to.addresses.map(({ address }) => address), to.outsideAddress ?? []]
        .flat()
        .map((address) => ({
          from: from.name,
          to: to.name,
          address,
          source: from.addresses[0]!.address,
          answers: answers?.(from.name, address) ?? usual(address),
          isNamed: to.dnsName !== undefined && from.name !== 'stranger',
        })),
    ),
  );
}

function linesFor(machines: Machine[], more: Partial<Situation> = {}): string {
  const hosts = machines
    .filter(({ host }) => host)
    .map(({ name, version }) => ({ id: name, version }));
  const start = more.start ?? startingPoint(machines);
  const known = { paths: pathsOf(machines), version, hosts: start.kind === 'running' ? hosts : [] };
  const plan = planFor({ machines, start, ...known, ...more });
  return planLines(plan, version).slice(0, -1).join('; ');
}

const old = { version: '0.8.0-dev.1' };
const oneManager = [1, 2, 3].map((n) => member(n, 1));

describe('the plan', () => {
  it.each<[string, Machine[], RegExp]>([
    [
      'takes the manager that all reach',
      [atHome, server(1)],
      /manager h1, at 192.0.2.1; Add home, which is behind NAT$/,
    ],
    ['makes no second manager without a third', [server(1), server(2), atHome], /NAT$/],
    [
      'makes three managers of five servers',
      [1, 2, 3, 4, 5].map((n) => server(n)),
      /managers of h2, h3$/,
    ],
    [
      'takes no forwarded port for an address',
      [machine('home', '192.168.1.2', { outsideAddress: '198.51.100.1' }), server(1), server(2)],
      /manager h1.*Add h2$/,
    ],
    [
      'uses the outside address of 1:1 NAT',
      [machine('cloud', '192.168.7.7', { outsideAddress: '198.51.100.1' }), atHome],
      /manager cloud, at 198.51.100.1/,
    ],
    ['is empty for a finished cluster, even with one manager', oneManager, /^$/],
    [
      'promotes after an interruption',
      [member(1, 1, { isUnfinished: true }), ...oneManager.slice(1)],
      /^Make managers of h2, h3$/,
    ],
    [
      'finishes an interrupted promotion',
      [member(1, 2, { isUnfinished: true }), ...oneManager.slice(1)],
      /^Make managers of h2, h3$/,
    ],
    ['needs nothing on arm64', [server(1, { architecture: 'arm64' })], /^Install .*; Create/],
    [
      'says that it upgrades a held package',
      [member(1, 1, { ...old, isHeld: true })],
      /^Replace the held package on h1, and hold it again; Back/,
    ],
    [
      'finishes the work of dpkg first',
      [server(1, { isDpkgInterrupted: true })],
      /^Let dpkg finish its interrupted work on h1; Install/,
    ],
    ['repeats an interrupted init', [member(1, 1, { isUnfinished: true })], /^Create/],
    ['repeats an interrupted join', [member(1, 1), member(2, 1, { isUp: false })], /^Add h2$/],
    [
      'only adds a new host',
      [member(1, 3), member(2, 3), member(3, 3), server(4)],
      /^Install Skein 0.9.0 on h4; Add h4$/,
    ],
    [
      'upgrades the managers first, and promotes nobody',
      [2, 3, 1].map((n) => member(n, 1, old)),
      /^Back .* h1, h2, h3$/,
    ],
  ])('%s', (_, machines, lines) => expect(linesFor(machines)).toMatch(lines));

  const [ipv4, ipv6, ofHome] = ['192.88.99.1', '3fff:1::1', '3fff:2::2'];
  const addresses = [ipv4, ipv6].map((address) => ({ device: 'eth0', address }));
  const vps = machine('vps', ipv4, { addresses });
  const named = { ...vps, dnsName: 'vps.example' };
  const closedRouter: Answers = (_, to) => (to === ofHome ? ['ping', 'gateway'] : undefined);

  it.each<[string, Machine[], Answers, RegExp]>([
    [
      'makes no manager of a home whose router answers for its address of IPv6',
      [machine('home', ofHome), vps, machine('h2', '192.88.99.2')],
      closedRouter,
      /manager vps, at 192.88.99.1; Add home, which is behind NAT; Add h2$/,
    ],
    [
      'gives the manager a second address for a home with only IPv6',
      [vps, atHome, machine('six', ofHome)],
      (from, to) => (to === ofHome || (from === 'six') === (to === ipv4) ? [] : undefined),
      /at 192.88.99.1; Let hosts reach vps at 3fff:1::1 too; Add home/,
    ],
    [
      'offers port 443 to a home that gets no other answer',
      [vps, atHome],
      (from) => (from === 'home' ? ['https'] : []),
      /manager vps.*; If home can use only port 443/,
    ],
    [
      'offers port 443 to a home with a proxy',
      [vps, { ...atHome, hasProxy: true }],
      () => [],
      /manager vps.*; If home can use only port 443/,
    ],
    [
      "takes a server that answers only at the gateway's port",
      [atHome, vps],
      (_, to) => (to === ipv4 ? ['gateway'] : []),
      /manager vps, at 192.88.99.1; Add home, which is behind NAT$/,
    ],
    ['keeps the name of the server', [named, atHome], closedRouter, /at vps.example;/],
    [
      'takes no name that one machine does not know',
      [named, machine('stranger', '192.168.1.3')],
      closedRouter,
      /at 192.88.99.1;/,
    ],
  ])('%s', (_, machines, answers, lines) => {
    expect(linesFor(machines, { paths: pathsOf(machines, answers) })).toMatch(lines);
  });

  it.each<[string, Machine[], boolean, RegExp]>([
    [
      'restores on a reinstalled manager',
      [server(9), server(1), member(2, 1)],
      false,
      /; Restore the cluster on h1, at 192.0.2.1, from .* on h2. .*; Bring back h2; Add h9/,
    ],
    [
      'restores on a new machine if it is told that the managers are lost',
      [member(4, 3, old), server(9)],
      true,
      /on h9, at .*; Remove the lost managers: h1, h2, h3; Bring back h4; Back .* other: h4$/,
    ],
  ])('%s', (_, machines, isAsked, lines) => {
    const backup = { machine: machines.find(({ host }) => host), path: 'backup', takenAt: 0 };
    const start = startingPoint(machines, isAsked);
    expect(linesFor(machines, { start, backup })).toMatch(lines);
  });

  it('takes no public address that has not answered', () => {
    const paths = pathsOf([vps, atHome], () => []);
    expect(() => linesFor([vps, atHome], { paths })).toThrow('None of these hosts is reached');
  });

  it('keeps one manager if the user says so', () => {
    expect(
      linesFor(
        [1, 2, 3].map((n) => server(n)),
        { managers: 1 },
      ),
    ).toMatch(/Add h3$/);
  });

  it.each<[string, Machine[], Partial<Situation>]>([
    ['another cluster', [member(1, 1), member(2, 1, {}, 'two')], {}],
    ['none of its managers is named', [member(2, 1), server(3)], {}],
    ['None of these hosts is reached', [atHome, machine('office', '192.168.2.2')], {}],
    ['newer than 0.9.0', [member(1, 1, { version: '0.9.1' })], {}],
    ['has Skein 0.7.0', [member(1, 1, { version: '0.7.0' })], {}],
    ['These managers do not run Skein 0.9.0: h2, h3', [member(1, 3, old), member(4, 3, old)], {}],
    ['the name of another host', [member(1, 1), server(2)], { hosts: [{ id: 'h2' }] }],
    ['Too few hosts can be managers', [server(1), server(2), atHome], { managers: 3 }],
    ['only 20 MiB free', [server(1, { freeMib: 20 })], {}],
    [
      'lost its managers (h1), and none of these machines has a backup',
      [server(1), member(2, 1)],
      {},
    ],
    ['none of its managers is named', [server(1), member(4, 3)], {}],
    ['has the processor armhf', [server(1, { architecture: 'armhf' })], {}],
  ])('is refused with "%s"', (text, machines, more) => {
    expect(() => linesFor(machines, more)).toThrow(text);
  });
});

it.each([
  ['root@vps', 'root@vps'],
  ['root@vps:2222', 'ssh://root@vps:2222'],
  ['ssh://root@vps:2222', 'ssh://root@vps:2222'],
  ['root@2001:db8::1', 'root@2001:db8::1'],
  ['root@[2001:db8::1]:2222', 'ssh://root@[2001:db8::1]:2222'],
])('gives %s to ssh as %s', (typed, destination) => expect(destinationOf(typed)).toBe(destination));

it('gives ssh no option as a destination', () => {
  expect(() => destinationOf('-oProxyCommand=x')).toThrow('expected USER@HOST');
});

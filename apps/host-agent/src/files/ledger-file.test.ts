// The ledger of endpoints with its real file: restarts of the agent, reboots, lost endpoints and a disk that refuses writes.

import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { EndpointLedger, ServiceLedger } from '@skein/agent';
import type { Share, ShareEndpoint } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { IdentityFolder } from '../identity/identity-folder';
import { endpointEntries, LedgerFile, serviceEntries } from './ledger-file';
import { UnsavedFiles } from './unsaved-files';

let folder: string;
let endpoints: ShareEndpoint[];
let sandboxes: Set<string>;
let retries: Set<() => void>;
let unsaved: UnsavedFiles;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-ledger-'));
  [endpoints, sandboxes, retries] = [[], new Set(), new Set()];
  const after = (_: number, action: () => void): (() => void) => {
    retries.add(action);
    return () => retries.delete(action);
  };
  unsaved = new UnsavedFiles({ after }, silentLogger);
});
afterEach(() => rmSync(folder, { recursive: true }));

function endpoint(id: string, fields: Partial<ShareEndpoint> = {}): ShareEndpoint {
  const sandbox = { netns: `/run/netns/${id}` };
  sandboxes.add(sandbox.netns);
  const addresses = ['10.1.0.2/16'];
  const mac = '02:42:0a:01:00:02';
  return {
    id,
    networkId: 'n1',
    host: 'h1',
    name: id,
    aliases: [],
    addresses,
    mac,
    sandbox,
    ...fields,
  };
}

function open(bootId = 'boot-1'): EndpointLedger {
  return new EndpointLedger({
    hostId: 'h1',
    storage: new LedgerFile(endpointEntries, folder, bootId, unsaved),
    share: () =>
      ({ hosts: [], networks: [{ id: 'n1', name: 'web' }], endpoints }) as unknown as Share,
    hasSandbox: (netns) => sandboxes.has(netns),
  });
}

function send(ledger: EndpointLedger, ...next: ShareEndpoint[]): void {
  endpoints = next;
  ledger.follow(null);
}

const reported = (ledger: EndpointLedger): string[] | undefined =>
  ledger.report({ limit: 1_000 }).endpoints?.map(({ id }) => id);
const lost = (ledger: EndpointLedger): unknown[] => ledger.faults().map((each) => each.endpointId);

it('reports the endpoints of its host after a restart of the agent, but not after a reboot', () => {
  expect(reported(open())).toBeUndefined();
  const ledger = open();
  const [a, b] = [endpoint('a'), endpoint('b')];
  send(ledger, a, endpoint('remote', { host: 'h2' }));
  ledger.follow([{ before: undefined, after: b }]);
  ledger.follow([{ before: a, after: undefined }]);
  appendFileSync(join(folder, 'endpoints.jsonl'), '{"endpoint":{"id":"cut off');
  expect(open().report({ limit: 1_000 })).toEqual({ endpoints: [b] });
  expect(reported(open('boot-2'))).toBeUndefined();
});

it('keeps its file small while endpoints come and go', () => {
  const ledger = open();
  send(ledger, endpoint('stays'));
  for (let nth = 0; nth < 5_000; nth += 1) {
    const passing = endpoint(`e${nth}`);
    ledger.follow([{ before: undefined, after: passing }]);
    ledger.follow([{ before: passing, after: undefined }]);
  }
  expect(readFileSync(join(folder, 'endpoints.jsonl'), 'utf8').split('\n').length).toBeLessThan(
    1_010,
  );
  expect(reported(open())).toEqual(['stays']);
});

it('names a running container whose endpoint is gone, unless its runtime or a client has detached it', () => {
  const ledger = open();
  const docker = (id: string): ShareEndpoint => endpoint(id, { engine: 'docker' });
  send(
    ledger,
    docker('lost'),
    endpoint('cni-lost'),
    docker('disconnected'),
    endpoint('by-request'),
  );
  ledger.release('disconnected');
  const restarted = open();
  send(restarted);
  expect(lost(restarted)).toEqual(['lost', 'cni-lost']);
  expect(restarted.faults()[0]?.message).toContain(
    'lost runs without its interface on network web',
  );
  expect(lost(open())).toEqual(['lost', 'cni-lost']);
});

it('names every endpoint that a restore has not kept, until its container ends or is attached again', () => {
  const ledger = open();
  send(ledger, endpoint('kept'), endpoint('ends'), endpoint('returns'));
  reported(ledger);
  send(ledger, endpoint('kept'));
  expect(lost(ledger)).toEqual(['ends', 'returns']);
  expect(reported(open())).toEqual(['kept']);
  sandboxes.delete('/run/netns/ends');
  send(ledger, endpoint('again', { sandbox: { netns: '/run/netns/returns' } }));
  expect(lost(ledger)).toEqual([]);
});

it('goes on when its files cannot be written, says so, and saves them later', () => {
  const identity = IdentityFolder.open(folder, unsaved);
  const obstacle = join(folder, 'host.jwt.new');
  mkdirSync(obstacle);
  identity.saveCredential('renewed');
  expect(unsaved.faults).toMatchObject([{ code: 'save_failed' }]);
  rmSync(obstacle, { recursive: true });
  for (const retry of [...retries]) retry();
  expect([identity.credential, unsaved.faults]).toEqual(['renewed', []]);
});

it('keeps the addresses of services through a restart of the agent, and writes nothing for backends', () => {
  const service = (name: string, ...addresses: string[]) => ({
    id: `n1/${name}`,
    networkId: 'n1',
    name,
    addresses,
  });
  const services = [service('api', '10.1.0.9'), service('gone', '10.1.0.8'), service('ports')];
  const openServices = () =>
    new ServiceLedger(
      new LedgerFile(serviceEntries, folder, 'boot-1', unsaved),
      () => ({ services }) as Share,
    );
  const ledger = openServices();
  ledger.follow(null);
  ledger.follow([{ before: services[1], after: undefined }]);
  ledger.follow([{ before: undefined, after: service('db', '10.1.0.7') }]);
  const saved = readFileSync(join(folder, 'services.jsonl'), 'utf8');
  ledger.follow([{ before: services[0], after: service('api', '10.1.0.9') }]);
  expect(readFileSync(join(folder, 'services.jsonl'), 'utf8')).toBe(saved);
  const restarted = openServices();
  const names = () => restarted.report({ limit: 10 }).services.map(({ name }) => name);
  expect(names()).toEqual(['api', 'db']);
  restarted.follow(null);
  expect(names()).toEqual(['api', 'gone']);
});

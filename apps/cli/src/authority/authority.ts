// skein authority create: writes the keys of a cluster's authority on NATS, and everything signed with them, as files on this machine. Uses
// no network.

import { existsSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { isSeed } from '@skein/authority';
import { ensureFolder, fileError, readJson, replaceFile } from '@skein/machine';
import { parseAddress } from '@skein/ip';
import { counted, type Output } from '@skein/cli-output';
import { invalidField } from '../framework/invalid-field';
import {
  authorityFiles,
  makeKeys,
  renewable,
  type Keys,
  type Manager,
  type Renewable,
} from '@skein/install';

export interface CreateOptions {
  /** NATS servers that get a certificate: `nats-1`, or `nats-1=name,address` for a server with several names. */
  readonly server: readonly string[];
  /** Machines that run all services, as `h1=192.0.2.1`. Each gets a folder for its /etc/skein. */
  readonly manager: readonly string[];
  /** Also create a token with which any host can join, as long as it is in the registry's settings. */
  readonly joinToken?: boolean;
  readonly renew: readonly string[];
}

/** Keeps existing keys, except those to renew, and signs everything again, for example after an upgrade. */
export async function create(out: Output, folder: string, options: CreateOptions): Promise<void> {
  const renew = options.renew.map(parseRenewable);
  const servers = options.server.map(parseServer);
  const managers = options.manager.map(parseManager);
  const dir = resolve(folder);
  const keysPath = join(dir, 'keys.json');
  ensureFolder(dir, 0o700);
  const isNew = !existsSync(keysPath);
  const known = isNew ? {} : readKeys(keysPath);
  const nowMs = Date.now();
  const keys = await makeKeys(known, renew, nowMs);
  // Written first, because credentials signed with lost keys could never be renewed.
  replaceFile(keysPath, `${JSON.stringify(keys, null, 2)}\n`);
  const { joinToken = false } = options;
  const files = await authorityFiles(keys, { folder: dir, servers, managers, joinToken, nowMs });
  // Copies keep the modes. Other users of a manager can read only the certificate.
  for (const { id } of managers) ensureFolder(join(dir, id));
  for (const [name, text] of Object.entries(files))
    replaceFile(join(dir, name), text, { mode: basename(name) === 'ca.pem' ? 0o644 : 0o600 });
  const names = ['keys.json', ...Object.keys(files)];
  const text = `${isNew ? 'keys created' : 'keys kept'}, ${counted(names.length, 'file')} in ${dir}`;
  out.show({ folder: dir, isNew, renewed: renew, files: names }, () => text);
}

/** Refuses any other JSON file: missing keys are created, so it would replace the keys of the cluster and lock out all its hosts. */
export function readKeys(path: string): Partial<Keys> {
  const keys = readJson(path) as Partial<Keys> | null;
  if (keys !== null && isSeed('operator', keys.operator)) return keys;
  const reason = 'contains no keys of an authority; restore it, or delete it to replace all keys';
  throw fileError(path, undefined, reason);
}

function parseRenewable(text: string): Renewable {
  const found = renewable.find((each) => each === text);
  if (found !== undefined) return found;
  throw invalidField('renew', `expected one of ${renewable.join(', ')}`);
}

function parseServer(text: string): { readonly id: string; readonly names: readonly string[] } {
  const [, id = '', names = id] =
    /^([a-z0-9][a-z0-9-]{0,62})(?:=([\w.:,-]{1,1000}))?$/.exec(text) ?? [];
  if (id !== '') return { id, names: names.split(',') };
  throw invalidField('server', 'expected a name such as nats-1 or nats-1=name,address');
}

function parseManager(text: string): Manager {
  const [id = '', address = ''] = text.split('=');
  if (/^[a-z0-9][a-z0-9-]{0,62}$/.test(id) && parseAddress(address).ok) return { id, address };
  throw invalidField('manager', 'expected h1=192.0.2.1');
}

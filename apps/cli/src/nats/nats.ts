// skein nats credentials: signs credentials for the NATS CLI with the key that managers have.
// Works while no gateway answers.

import { existsSync } from 'node:fs';
import { join, parse, resolve } from 'node:path';
import {
  accountIdOf,
  inboxPrefixOf,
  limitedViewerPermissions,
  listsHosts,
  viewerCredentials,
  viewerPermissions,
} from '@skein/authority';
import { shellCommand } from '@skein/basics';
import { type Output, parseDuration, time } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import { authorityPath, natsUrlsOf, readSetup, type ManagerSecrets } from '@skein/install';
import { fileError, readOwnFile, replaceFile } from '@skein/machine';
import { managerApi } from '../client/api';
import { invalidField } from '../framework/invalid-field';
import { warn } from '../output/texts';

export interface CredentialsOptions {
  readonly output: string;
  readonly ttl: string;
  readonly name?: string;
}

/** There is a minimum because clocks differ by seconds, and a maximum because credentials cannot be revoked. */
const ttlLimitsMs = { min: 60_000, max: 365 * 86_400_000 };

type Note = (credentials: { name: string; expiresAt: number }) => Promise<unknown>;

const noteInCluster: Note = (noted) => managerApi(1).post('/v1/access/nats-credentials', noted);

export async function credentials(
  out: Output,
  options: CredentialsOptions,
  root = '/',
  note = noteInCluster,
): Promise<void> {
  const ttlMs = parseDuration(options.ttl, 'ttl');
  if (ttlMs < ttlLimitsMs.min || ttlMs > ttlLimitsMs.max)
    throw invalidField('ttl', 'expected 1m to 365d');
  const { host, secrets } = readManager(root);
  const expiresAt = Date.now() + ttlMs;
  const file = resolve(options.output);
  const isLimited = mayListHosts(secrets);
  const permissions = isLimited ? limitedViewerPermissions : viewerPermissions;
  write(file, await viewerCredentials(secrets.keys, permissions, expiresAt));
  const servers = natsUrlsOf(host);
  const ca = join(root, authorityPath);
  const inboxPrefix = inboxPrefixOf('viewer');
  const command = shellCommand`nats context add skein --server ${servers} --creds ${file} --tlsca ${ca} --inbox-prefix ${inboxPrefix} --select`;
  const result = { file, expiresAt, servers: servers.split(','), ca, inboxPrefix, command };
  out.show(result, () => command);
  out.note(
    `\nwrote ${file}, valid until ${time(expiresAt)}; for another machine, copy it and ${ca}`,
  );
  if (isLimited) out.note(limitedNote);
  try {
    await note({ name: options.name ?? parse(file).name.slice(0, 64), expiresAt });
  } catch (thrown) {
    warn(out, `the list of who has access will lack them: ${SkeinError.from(thrown).message}`);
  }
}

const limitedNote = `These credentials read no endpoints, and 'nats micro ls' needs the name of a service.
To lift these limits, upgrade all hosts, finish 'skein cluster rotate-secrets --all', and repeat this command.`;

/** During a rotation, the servers of other managers may still have an earlier configuration. */
function mayListHosts({ keys, signed, upcoming = [] }: ManagerSecrets): boolean {
  return upcoming.length > 0 || listsHosts(signed['nats-authority.conf'] ?? '', accountIdOf(keys));
}

function readManager(root: string) {
  const setup = readSetup(root);
  if (setup?.manager !== undefined) return { host: setup.host, secrets: setup.manager.secrets };
  const hint =
    "Run this as root on a manager. A local cluster, and one that was set up by hand, has 'people.creds' instead.";
  throw new SkeinError('invalid_request', 'This machine is not a manager', { hint });
}

/** Replaces only a file that this command has written, and never one such as a service's credentials. */
function write(file: string, text: string): void {
  const heading = '# Written by skein nats credentials. Can read, and change nothing.\n';
  try {
    const isOwn = existsSync(file) && readOwnFile(file).startsWith(heading);
    replaceFile(file, heading + text, { isExclusive: !isOwn, suffix: '.partial' });
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    const reason =
      code === 'EEXIST'
        ? 'exists and has other content: choose another name'
        : `cannot be written (${code})`;
    throw fileError(file, 'output', reason, cause);
  }
}

// skein token …: API tokens for the gateway.

import { shellCommand } from '@skein/basics';
import { parseBytes, time } from '@skein/cli-output';
import type { AccessView } from '@skein/contracts';
import { demandConsent, type Session } from '../framework/session';
import { optionalDuration } from '../output/moment';
import { idOfToken } from './find-token';
import { limitsOf, type LimitOptions } from './token-limits';

interface CreateOptions extends LimitOptions {
  readonly role: string;
  readonly ttl?: string;
  readonly rate?: number;
  readonly maxBody?: string;
}

const roleText = ({ role, networks }: Pick<AccessView, 'role' | 'networks'>): string =>
  networks === undefined ? role : `${role} (only ${networks.join(', ')})`;

export async function create({ api, out }: Session, name: string, options: CreateOptions) {
  const { role, ttl, rate, maxBody } = options;
  const made = await api.post('/v1/tokens', {
    name,
    role,
    ...(await limitsOf(api, out, options)),
    ttlMs: optionalDuration(ttl, 'ttl'),
    requestsPerSecond: rate,
    maxBodyBytes: maxBody === undefined ? undefined : parseBytes(maxBody, 'max-body'),
  });
  const until =
    made.expiresAt === undefined ? 'valid until revoked' : `valid until ${time(made.expiresAt)}`;
  out.show(made, () => [
    made.token,
    '',
    `${roleText(made)} ${made.name} (${made.id}), ${until}; it is not shown again`,
    'use it as SKEIN_TOKEN on the command line, or as the HTTP header Authorization: Bearer <token>',
  ]);
}

export async function list({ api, out }: Session) {
  const tokens = await api.list('/v1/tokens', 'tokens');
  const rows = tokens.map((token) => {
    const { id, name, state, created, by, expiresAt, lastUsedAt } = token;
    const later = { expires: time(expiresAt), 'last used': time(lastUsedAt) };
    return { id, name, role: roleText(token), state, created: time(created.at), by, ...later };
  });
  const none =
    'no tokens except those in the configuration; create one with `skein token create <name> --role viewer`';
  out.showTable({ tokens }, rows, none);
}

export async function revoke(
  { api, out }: Session,
  typed: string,
  { yes = false }: { yes?: boolean },
) {
  const tokens = await api.list('/v1/tokens', 'tokens');
  const id = idOfToken(typed, tokens);
  const name = tokens.find((token) => token.id === id)?.name ?? '';
  if (!(await demandConsent(`Revoke token ${typed}?`, yes))) return;
  const gone = await api.delete('/v1/tokens/{token}', { token: id });
  out.show(gone, () => `token ${id} revoked`);
  // That command would also end a token that has replaced this one.
  const isOnly = tokens.filter((token) => token.name === name).length === 1;
  const words = name.startsWith('-') ? ['--', name] : name;
  const command = shellCommand`skein access remove ${words}`;
  if (isOnly) out.note(`What was created with it stays. To end that too, run \`${command}\`.`);
}

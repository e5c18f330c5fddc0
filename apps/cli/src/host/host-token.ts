// skein host token …: join tokens.

import { counted, parseDuration, time } from '@skein/cli-output';
import type { Session } from '../framework/session';
import { idOfToken } from '../token/find-token';

interface CreateOptions {
  readonly host?: string;
  readonly ttl?: string;
  readonly uses?: number;
  readonly declaresNetworks?: boolean;
  readonly manager?: boolean;
  readonly label?: Record<string, string>;
}

export async function create({ api, out }: Session, options: CreateOptions) {
  const { host, ttl, uses, declaresNetworks, label, manager } = options;
  const made = await api.post('/v1/join-tokens', {
    host,
    ttlMs: ttl === undefined ? undefined : parseDuration(ttl, 'ttl'),
    uses,
    declares: declaresNetworks,
    manager,
    trustedLabels: label,
  });
  const whom = made.host === undefined ? counted(made.uses, 'host') : `host ${made.host}`;
  const facts = `join token for ${whom}, valid until ${time(made.expiresAt)}; it is not shown again`;
  const lines =
    made.clusterToken === undefined
      ? [
          ...[made.token, '', facts],
          `on the host, set SKEIN_JOIN_TOKEN or write it to the file join-token in the agent's state folder`,
        ]
      : [`skein join ${made.clusterToken}${manager ? ' --manager' : ''}`];
  out.show(made, () => lines);
  // Not on standard output, which a script may write into a file for `skein join`.
  if (made.clusterToken !== undefined) out.note(`\n${facts}`);
}

export async function list({ api, out }: Session) {
  const tokens = await api.list('/v1/join-tokens', 'tokens');
  const rows = tokens.map((token) => ({
    id: token.id,
    host: `${token.host ?? 'any'}${token.manager === true ? ', as manager' : ''}`,
    state: token.state,
    'uses left': `${token.usesLeft} of ${token.uses}`,
    expires: time(token.expiresAt),
  }));
  out.showTable({ tokens }, rows, 'no join tokens');
}

export async function revoke({ api, out }: Session, typed: string) {
  const tokens = await api.list('/v1/join-tokens', 'tokens');
  const usable = tokens.filter(({ state }) => state === 'usable');
  const named = usable.map(({ id, host }) => ({ id, name: host }));
  const id = idOfToken(typed, named);
  const gone = await api.delete('/v1/join-tokens/{token}', { token: id });
  const text = `join token ${id} revoked; hosts that have joined with it stay in the cluster`;
  out.show(gone, () => text);
}

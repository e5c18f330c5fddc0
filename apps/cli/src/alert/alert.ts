// skein alert …

import { plainValue } from '@skein/basics';
import { colors, time } from '@skein/cli-output';
import type { AlertView } from '@skein/contracts';
import { exitCodes, SkeinError } from '@skein/errors';
import { readText } from '@skein/machine';
import type { Session } from '../framework/session';
import { urlDigestOf } from './url-digest';

interface AddOptions {
  readonly name?: string;
  readonly heartbeat?: boolean;
}

export async function add({ api, out }: Session, given: string, options: AddOptions) {
  const url = plainValue(given === '-' ? readText(given, 'url') : given);
  const isHeartbeat = options.heartbeat === true;
  const name = options.name ?? nameFor(url, isHeartbeat, (await api.get('/v1/alerts')).alerts);
  const added = await api.post('/v1/alerts', { name, url, isHeartbeat });
  out.show(added, () => [
    isHeartbeat
      ? `Alert ${added.name}: ${added.server} is called each minute while nothing is broken`
      : `Alert ${added.name}: problems are sent to ${added.server}`,
    `To try it, run: skein alert test ${added.name}`,
  ]);
}

/** A URL that is added again keeps its name, so that it gets no message twice. */
function nameFor(url: string, isHeartbeat: boolean, alerts: readonly AlertView[]): string {
  const known = alerts.find(({ urlDigest }) => urlDigest === urlDigestOf(url));
  if (known !== undefined) return known.name;
  const kind = isHeartbeat ? 'heartbeat' : 'webhook';
  const names = [kind, ...alerts.map((_, at) => `${kind}-${at + 2}`)];
  return names.find((free) => !alerts.some(({ name }) => name === free))!;
}

export async function list({ api, out }: Session) {
  const reply = await api.get('/v1/alerts');
  const rows = reply.alerts.map(({ name, isHeartbeat, server, waiting, fault, calledAt }) => ({
    name,
    kind: isHeartbeat ? 'heartbeat' : 'webhook',
    server,
    waiting: String(waiting),
    'last call': fault === undefined ? time(calledAt) : colors.red(`failed: ${fault}`),
  }));
  out.showTable(reply, rows, 'no alerts: add one with skein alert add URL');
}

export async function test({ api, out }: Session, given: string | undefined) {
  const names = given ? [given] : (await api.get('/v1/alerts')).alerts.map(({ name }) => name);
  if (names.length === 0) {
    const hint = 'Add one with: skein alert add URL';
    throw new SkeinError('alert_not_found', 'The cluster has no alerts', { hint });
  }
  const tests = names.map(async (name) => {
    const { fault } = await api.post('/v1/alerts/{alert}:test', {}, { alert: name });
    return { name, fault };
  });
  const results = await out.progress('calling', Promise.all(tests));
  out.show({ results }, () =>
    results.map(({ name, fault }) =>
      fault === undefined
        ? `${colors.green('✔')} ${name} has taken the test`
        : `${colors.red('✘')} ${name}: ${fault}`,
    ),
  );
  if (results.some(({ fault }) => fault !== undefined)) process.exitCode = exitCodes.unavailable;
}

export async function remove({ api, out }: Session, name: string) {
  await api.delete('/v1/alerts/{alert}', { alert: name });
  out.show({ name }, () => `Alert ${name} is removed`);
}

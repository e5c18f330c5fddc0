// skein host promote and demote: start the change, and show its progress. The cluster finishes it even if the command is interrupted.

import { counted } from '@skein/cli-output';
import type { ManagerView } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { hostAndPort } from '@skein/install';
import { managerAdvice } from '@skein/problems';
import { NotYet, poll, within } from '../client/poll';
import { Api } from '../client/api';
import type { Session } from '../framework/session';
import { untilAnswered } from '../client/until-answered';

export interface RoleOptions {
  /** In seconds. */
  readonly wait?: number;
}

const pollMs = 200;
const defaultWaitSeconds = 120;

/** One after the other. With --json, `host` is the last one. */
export async function promote(session: Session, references: string[], options: RoleOptions) {
  // A misspelt name must not leave the cluster with two managers.
  for (const host of references.slice(1)) await session.api.get('/v1/hosts/{host}', { host });
  for (const [at, reference] of references.entries()) {
    const { host, managers } = await promoteAndWait(session, reference, options);
    if (at < references.length - 1) session.out.note(`${host} is a manager`);
    else session.out.show({ host, managers }, () => `${host} is a manager; ${summary(managers)}`);
  }
}

/** If the host is already a manager, this resolves when it has fetched the secrets again. */
export async function promoteAndWait(session: Session, reference: string, options: RoleOptions) {
  const { host } = await untilAnswered(() =>
    session.api.post('/v1/hosts/{host}:promote', {}, { host: reference }),
  );
  const managers = await follow(session, host, options, (own) => {
    if (own?.state === 'joining' || own?.state === 'active')
      return own.state === 'active' && own.isCurrent;
    throw new SkeinError('configuration_changed', `Host ${host} has been demoted meanwhile`);
  });
  return { host, managers };
}

export async function demote({ api, out }: Session, reference: string, options: RoleOptions) {
  const started = await api.post('/v1/hosts/{host}:demote', {}, { host: reference });
  const { host } = started;
  const isDone = (own?: ManagerView): boolean =>
    own === undefined || (own.state === 'left' && !own.isUp);
  const session = { api: withOthers(api, started.managers), out };
  const managers = await follow(session, host, options, isDone);
  if (managers.some(({ id }) => id === host)) {
    out.note(
      `${host} is down, and deletes its secrets when it is back. If it is lost: skein host remove ${host}`,
    );
  }
  if (started.managers.some(({ id, hasRootKeys }) => id === host && hasRootKeys)) {
    out.note(
      `${host} still has the root keys: delete /etc/skein/root-keys.json, which nothing needs`,
    );
  }
  out.show({ host, managers }, () => `${host} is a worker; ${summary(managers)}`);
}

/** A demotion may stop the gateway that the command uses. */
function withOthers(api: Api, managers: readonly ManagerView[]): Api {
  const { address } = api;
  if (address.ca === undefined) return api;
  const port = Number(new URL(address.url).port || 443);
  const others = managers.map((each) => `https://${hostAndPort(each.address, port)}`);
  return new Api({ ...address, urls: [address.url, ...others] });
}

async function follow(
  { api, out }: Session,
  host: string,
  { wait = defaultWaitSeconds }: RoleOptions,
  isDone: (own: ManagerView | undefined) => boolean,
): Promise<ManagerView[]> {
  const hint = `The cluster keeps trying; repeat the command to wait. On ${host}, see: journalctl -u 'skein*'`;
  let shown: string | undefined;
  return poll(within(wait * 1_000, pollMs), async () => {
    const { managers } = await untilAnswered(() => api.get('/v1/managers'));
    const own = managers.find(({ id }) => id === host);
    if (isDone(own)) return managers;
    if (own?.fault !== undefined && !own.isCurrent) {
      throw new SkeinError('unavailable', `${host}: ${own.fault}`, { hint });
    }
    if (own?.waitsFor !== undefined && own.waitsFor !== shown) {
      shown = own.waitsFor;
      out.note(`${host}: waiting for ${shown}`);
    }
    const message = `Timed out after ${wait} s: ${host} waits for ${shown ?? 'its upkeep'}`;
    return new NotYet(new SkeinError('deadline_exceeded', message, { hint }));
  });
}

function summary(managers: readonly ManagerView[]): string {
  const active = managers.filter(({ state }) => state === 'active').map(({ id }) => id);
  const more = active.length === 2 ? `\n${managerAdvice.two}: skein host promote HOST` : '';
  return `the cluster has ${counted(active.length, 'manager')}: ${active.join(', ')}${more}`;
}

// skein cluster layout: shows whether the managers run their services in one process, and changes that on one manager after the other.

import type { Layout, ManagerView } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { NotYet, poll, within, type Deadline } from '../client/poll';
import type { Api } from '../client/api';
import type { Session } from '../framework/session';
import { untilAnswered } from '../client/until-answered';

export interface LayoutOptions {
  /** In seconds, for each manager. */
  readonly wait: number;
}

/** What a change needs of the cluster. */
export interface LayoutCluster {
  read(): Promise<{
    readonly managers: readonly ManagerView[];
    readonly leaderId: string | null;
    /** The ids of the store's members that are not healthy. */
    readonly unhealthy: readonly string[];
  }>;
  setLayout(host: string, layout: Layout): Promise<unknown>;
  /** Each wait gets a new deadline. */
  deadline(): Deadline;
  done(host: string): void;
}

const pollMs = 250;
const texts = {
  combined: 'its services share a process',
  separate: 'each service is a process of its own',
};

export async function layout(
  { api, out }: Session,
  wanted: Layout | undefined,
  { wait }: LayoutOptions,
) {
  const listed = await api.get('/v1/managers');
  if (listed.managers.length === 0) {
    throw new SkeinError('joining_disabled', 'The managers of this cluster were set up by hand', {
      hint: "They run a process for each service. To change that, first run 'skein cluster adopt FOLDER' on one of them, with the folder that has keys.json.",
    });
  }
  const change = (to: Layout) =>
    changeLayout(to, {
      read: () => read(api),
      setLayout: (host) =>
        untilAnswered(() => api.post('/v1/managers:set-layout', { host, layout: to })),
      deadline: () => within(wait * 1_000, pollMs),
      done: (host) => out.note(`${host} is ready`),
    });
  const now =
    wanted === undefined
      ? listed.managers
      : await out.progress('changing the layout', change(wanted));
  const managers = now.map(({ id, layout }) => ({ id, layout }));
  out.show({ managers }, () =>
    managers.map(({ id, layout }) =>
      layout === undefined
        ? `${id} has not reported its layout`
        : `${id} is ${layout}: ${texts[layout]}`,
    ),
  );
}

async function read(api: Api): ReturnType<LayoutCluster['read']> {
  const { members, leaderId, store } = await api.get('/v1/cluster');
  const { managers } = await api.get('/v1/managers');
  // The members of an external etcd are not the managers.
  const unhealthy = store === undefined ? members.filter(({ healthy }) => !healthy) : [];
  return { managers, leaderId, unhealthy: unhealthy.map(({ id }) => id) };
}

/** Ends when each manager has reported the layout, and the store is healthy (P11). The leader is last, so that it changes only once. */
export async function changeLayout(
  wanted: Layout,
  cluster: LayoutCluster,
): Promise<readonly ManagerView[]> {
  const { leaderId, managers: before } = await untilSettled(cluster, () => undefined);
  let managers = before;
  const ids = managers.map(({ id }) => id);
  for (const id of ids.toSorted((a, b) => Number(a === leaderId) - Number(b === leaderId))) {
    await cluster.setLayout(id, wanted);
    ({ managers } = await untilSettled(cluster, (all) =>
      all.some((each) => each.id === id && each.layout === wanted)
        ? undefined
        : `${id} is not ${wanted}`,
    ));
    cluster.done(id);
  }
  return managers;
}

/** The next manager may restart only while all others work. `lacking` returns a further reason to wait, if there is one. */
async function untilSettled(
  cluster: LayoutCluster,
  lacking: (managers: readonly ManagerView[]) => string | undefined,
): ReturnType<LayoutCluster['read']> {
  return poll(cluster.deadline(), async () => {
    let reason: string | undefined;
    try {
      const state = await cluster.read();
      reason =
        state.managers.map(unsettled).find((each) => each !== undefined) ??
        state.unhealthy.map((id) => `the store on ${id} does not answer`)[0] ??
        lacking(state.managers);
      if (reason === undefined) return state;
    } catch (thrown) {
      // The gateway that this command uses restarts too.
      const error = SkeinError.from(thrown);
      if (!error.retryable) throw thrown;
      reason = error.message;
    }
    const hint =
      "Managers with different layouts work together. Remove the cause, and run this command again. On a manager, see: journalctl -u 'skein*'";
    const message = `Timed out: ${reason}`;
    return new NotYet(new SkeinError('deadline_exceeded', message, { hint }));
  });
}

function unsettled({ id, isUp, state, isCurrent, fault }: ManagerView): string | undefined {
  if (!isUp) return `${id} is down`;
  if (state !== 'active') return `${id} is being promoted or demoted`;
  return isCurrent ? undefined : `${id}: ${fault ?? 'its upkeep has not answered'}`;
}

// skein cluster recover, unlock, rotate-key: operations on single replicas. They need the gateway and NATS, but no leader.

import type {
  ClusterStatus,
  recoverContract,
  ReplyOf,
  rotateKeyContract,
  unlockContract,
} from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { counted, fields } from '@skein/cli-output';
import { within } from '../client/poll';
import { untilAnswered } from '../client/until-answered';
import { keyFrom } from '../backup/log-key';
import { isSetUp } from '../client/address';
import { localManagers } from '../local/managers';
import { demandConsent, type Session } from '../framework/session';
import { invalidOption } from '../framework/invalid-field';
import type { AbsentReplica } from './cluster';

type Preview = ReplyOf<typeof recoverContract>;
/** Another member: the end of its log, or why it did not answer. */
type Rival = (Preview & { readonly error?: undefined }) | AbsentReplica;

export interface RecoverOptions {
  readonly preview?: boolean;
  readonly yes?: boolean;
  readonly force?: boolean;
}

export async function recover(session: Session, replica: string, options: RecoverOptions) {
  const { api, out } = session;
  const chosen = await preview(session, replica);
  const rivals = await rivalsOf(session, chosen);
  if (options.preview === true) {
    return out.show({ ...chosen, others: rivals }, () => previewText(out, chosen, rivals));
  }
  out.note(previewText(out, chosen, rivals));
  const ahead = rivals.find((each) => each.error === undefined && isAhead(each, chosen));
  if (ahead !== undefined && options.force !== true) {
    const message = `${ahead.replicaId} has newer log entries than ${replica}`;
    const facts = { next: `skein cluster recover ${ahead.replicaId}` };
    throw new SkeinError('configuration_changed', message, { facts });
  }
  const question = `Make ${replica} the only voter of epoch ${chosen.nextEpoch}? Data that only other replicas have is lost.`;
  if (!(await demandConsent(question, options.yes))) return;
  const force = options.force === true ? { force: true } : {};
  const body = { action: 'confirm', token: chosen.token, ...force };
  const confirmed = api.post('/v1/cluster/replicas/{replica}:recover', body, { replica });
  const done = await out.progress(`recovering from ${replica}`, confirmed);
  const cluster = await out.progress('waiting for a leader', leaderOf(session, replica));
  out.show({ ...done, leaderId: cluster.leaderId }, () => doneText(done, cluster, rivals));
}

function preview({ api }: Session, replica: string): Promise<Preview> {
  const body = { action: 'preview' };
  return api.post('/v1/cluster/replicas/{replica}:recover', body, { replica });
}

/** The other members' logs, as far as they answer. */
async function rivalsOf(session: Session, chosen: Preview): Promise<Rival[]> {
  const { voters, outgoing, learners } = chosen.configuration;
  const others = [...new Set([...voters, ...outgoing, ...learners])];
  const asked = others
    .filter((id) => id !== chosen.replicaId)
    .map((id) =>
      preview(session, id).catch((thrown: unknown): Rival => {
        const { code, message } = SkeinError.from(thrown);
        return { replicaId: id, error: { code, message } };
      }),
    );
  return Promise.all(asked);
}

/** Raft's order of logs: by the term of the last entry, then by its index. */
type LogEnd = Pick<Preview, 'lastTerm' | 'lastIndex'>;

export function isAhead(one: LogEnd, other: LogEnd): boolean {
  if (one.lastTerm !== other.lastTerm) return one.lastTerm > other.lastTerm;
  return one.lastIndex > other.lastIndex;
}

function previewText(out: Session['out'], chosen: Preview, rivals: Rival[]): string {
  const { voters } = chosen.configuration;
  const undecided = counted(chosen.lastIndex - chosen.commitIndex, 'entry', 'entries');
  const facts = fields([
    ['replica', chosen.replicaId],
    ['store id', chosen.clusterId],
    ['voters now', voters.join(', ')],
    ['voters after', chosen.replicaId],
    ['epoch', `${chosen.epoch} → ${chosen.nextEpoch}`],
    ['log', `last ${chosen.lastIndex} (term ${chosen.lastTerm}), committed ${chosen.commitIndex}`],
    ['revision', chosen.revision],
    ['uncommitted', `${undecided} at the end of the log, will be kept`],
    ['connected to', chosen.heard.join(', ')],
    ['damaged', chosen.isRecovering ? 'log entries are missing' : undefined],
  ]);
  const rows = rivals.map((rival) => {
    const log = rival.error === undefined ? rival : undefined;
    return {
      other: rival.replicaId,
      'last term': log?.lastTerm,
      'last index': log?.lastIndex,
      revision: log?.revision,
      log: rival.error?.code ?? (log && isAhead(log, chosen) ? 'newer' : 'not newer'),
    };
  });
  const warning =
    'What was revoked, removed or closed last is open again if only the lost replicas had that change.';
  return `${facts}\n\n${out.tableOf(rows, 'no other members')}\n\n${warning}`;
}

function leaderOf({ api }: Session, replica: string): Promise<ClusterStatus> {
  const ask = async (): Promise<ClusterStatus> => {
    const cluster = await api.ask('/v1/cluster', {});
    if (cluster.leaderId === replica) return cluster;
    throw new SkeinError('no_leader', `${replica} is not the leader yet`);
  };
  return untilAnswered(ask, within(15_000, 200));
}

function doneText(done: Preview, cluster: ClusterStatus, rivals: Rival[]): string {
  const old = rivals.map(({ replicaId }) => replicaId).join(', ');
  const next =
    old === ''
      ? ''
      : isSetUp()
        ? `\nThe other managers (${old}) follow when they run. Remove those that are lost for good, once they are listed as down: skein host remove HOST`
        : `
The other replicas (${old}) belong to the old epoch and are ignored. Stop them, delete their data
directories, and add new managers with: skein cluster add <name>`;
  return `${done.replicaId} is the leader and only voter in epoch ${done.nextEpoch}, term ${cluster.term}, revision ${cluster.revision}.${next}`;
}

export async function unlock(
  { api, out }: Session,
  replicas: string[],
  options: { keyFile?: string },
) {
  const key = keyFrom(options.keyFile, 'key-file');
  const done: ReplyOf<typeof unlockContract>[] = [];
  for (const replica of replicas) {
    const opened = api.post('/v1/cluster/replicas/{replica}:unlock', { key }, { replica });
    done.push(await out.progress(`unlocking ${replica}`, opened));
  }
  out.show({ replicas: done }, () =>
    done.map(
      (outcome) => `${outcome.replicaId} ${outcome.wasLocked ? 'unlocked' : 'was not locked'}`,
    ),
  );
}

export async function rotateKey(
  session: Session,
  replicas: string[],
  options: { newKeyFile?: string; all?: boolean; yes?: boolean },
) {
  const { api, out } = session;
  const named = options.all === true ? await everyReplica(session) : replicas;
  if (named.length === 0) {
    throw invalidOption('replicas', 'Name the replicas, or use --all');
  }
  const body =
    options.newKeyFile === undefined
      ? { kind: 'data' }
      : { kind: 'unlock', newKey: keyFrom(options.newKeyFile, 'new-key-file') };
  if (body.kind === 'unlock') {
    const question = `Encrypt ${named.join(', ')} with the new key? The old key will no longer unlock them.`;
    if (!(await demandConsent(question, options.yes))) return;
  }
  const done: ReplyOf<typeof rotateKeyContract>[] = [];
  for (const replica of named) {
    const rotated = api.post('/v1/cluster/replicas/{replica}:rotate-key', body, { replica });
    done.push(await out.progress(`rotating the key of ${replica}`, rotated));
  }
  const what =
    body.kind === 'data' ? 'uses a new data key' : 'can only be unlocked with the new key';
  out.show({ replicas: done }, () => done.map((each) => `${each.replicaId} ${what}`).join('\n'));
}

async function everyReplica({ api }: Session): Promise<string[]> {
  const local = await localManagers(api.address.url);
  if (local !== undefined) return local;
  const { members } = await api.get('/v1/cluster/members');
  return members.map(({ id }) => id);
}

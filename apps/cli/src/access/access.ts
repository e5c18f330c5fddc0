// skein access …

import { counted, time } from '@skein/cli-output';
import type { AccessEntry, AccessRemoval } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { authorText } from '@skein/gateway-client';
import { printableLine } from '@skein/machine';
import { demandConsent, type Session } from '../framework/session';

interface RemoveOptions {
  readonly keep?: string[];
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export async function list({ api, out }: Session) {
  const entries = await api.list('/v1/access', 'entries');
  out.show({ entries }, () => tableOf(out, entries, 'nobody'));
}

export async function remove({ api, out }: Session, name: string, options: RemoveOptions) {
  const { keep, dryRun = false, yes = false } = options;
  const send = (isDry: boolean) => api.post('/v1/access:remove', { name, keep, dryRun: isDry });
  const plan = await send(true);
  const nothing = `${printableLine(name)} holds no token or device, and has created none. \`skein access list\` shows all names.`;
  if (dryRun || plan.removed.length === 0) {
    return out.show(plan, () => `${tableOf(out, plan.removed, nothing)}\n\n${remainingText(plan)}`);
  }
  if (!yes) out.note(tableOf(out, plan.removed, nothing));
  if (!(await demandConsent(`End all of these, to remove ${name}?`, yes))) return;
  const done = await out.progress(`removing ${name}`, send(false));
  const table =
    yes || done.removed.length !== plan.removed.length
      ? `${tableOf(out, done.removed, nothing)}\n\n`
      : '';
  const ended = counted(done.removed.length, 'entry', 'entries');
  out.show(done, () => `${table}${ended} ended\n\n${remainingText(done)}`);
  // Invariant (P11): success means that the devices are out.
  if (done.unconfirmedHosts === undefined) return;
  const hosts = done.unconfirmedHosts.join(', ');
  const hint =
    'A device may reach the containers there until the agent reaches a manager. To be sure, shut the host down.';
  const message = `The removal of a device is not confirmed by ${hosts}`;
  throw new SkeinError('deadline_exceeded', message, { hint });
}

function tableOf(out: Session['out'], entries: readonly AccessEntry[], empty: string): string {
  const sortKey = ({ kind, network = '', name = '' }: AccessEntry): string =>
    `${network} ${name} ${kind}`;
  const rows = entries
    .toSorted((one, other) => sortKey(one).localeCompare(sortKey(other), 'en'))
    .map((entry) => ({
      name: entry.network === undefined ? entry.name : `${entry.network}/${entry.name}`,
      kind: entry.kind,
      id: entry.kind === 'device' ? undefined : entry.id,
      role: entry.role,
      'created by': entry.author && authorText(entry.author),
      created: time(entry.createdAt),
      expires: time(entry.expiresAt),
      'last used': lastUseOf(entry),
    }));
  return out.tableOf(rows, empty);
}

/** A host forgets the handshakes of its devices when it boots. */
function lastUseOf({ kind, lastUsedAt }: AccessEntry): string {
  return time(lastUsedAt) ?? (kind === 'token' || kind === 'join-token' ? 'never' : 'unknown');
}

function remainingText({ remaining }: AccessRemoval): string {
  const lines = remaining.map(
    ({ what, step }) => `- ${printableLine(what)}.\n  ${printableLine(step)}`,
  );
  return ['What Skein cannot take back, or cannot know:', ...lines].join('\n');
}

// skein problem …

import { colors, time } from '@skein/cli-output';
import type { Mute, Problem } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { printableLine } from '@skein/machine';
import { keyOf, parseMute } from '@skein/problems';
import type { Session } from '../framework/session';

export async function list({ api, out }: Session) {
  const [{ problems }, { mutes }] = await Promise.all([
    api.get('/v1/problems', { fresh: true }),
    api.get('/v1/mutes'),
  ]);
  const present = new Set(problems.map(keyOf));
  const idle = mutes.filter((given) => !present.has(keyOf(given)));
  const rows = problems.map((problem) => ({
    code: problem.code,
    subject: problem.subject,
    state: stateText(problem),
    since: time(problem.since),
    detail: printableLine(problem.detail),
  }));
  for (const { code, subject } of idle)
    rows.push({ code, subject, state: 'muted', since: undefined, detail: 'not present now' });
  out.showTable({ problems, mutes }, rows, 'no problems');
}

function stateText({ severity, isMuted, isNote }: Problem): string {
  if (isMuted) return 'muted';
  if (isNote) return 'note';
  return severity === 'broken' ? colors.red(severity) : colors.yellow(severity);
}

export async function mute({ api, out }: Session, code: string, subject: string) {
  const given = parseMute({ code, subject });
  const changed = await api.post('/v1/mutes', { add: [given] });
  out.show(changed, () => `${textOf(given)} is muted`);
  const asked = { subject: given.subject, fresh: true };
  const { problems } = await api.get('/v1/problems', asked).catch(() => ({ problems: undefined }));
  if (problems?.some((problem) => problem.code === given.code) === false)
    out.note("The list has no such problem now. 'skein problem list' shows codes and subjects.");
}

export async function unmute({ api, out }: Session, code: string, subject: string) {
  const given = parseMute({ code, subject });
  const { mutes } = await api.get('/v1/mutes');
  if (!mutes.some((known) => keyOf(known) === keyOf(given)))
    throw new SkeinError('invalid_request', `${textOf(given)} is not muted`);
  out.show(await api.post('/v1/mutes', { remove: [given] }), () => `${textOf(given)} is unmuted`);
}

const textOf = ({ code, subject }: Mute): string => `The problem ${code} of ${subject}`;

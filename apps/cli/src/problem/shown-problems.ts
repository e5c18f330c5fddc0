// Lets a `show` command end with the problems of what it shows.

import { colors } from '@skein/cli-output';
import type { ProblemQuery } from '@skein/contracts';
import { printableLine } from '@skein/machine';
import type { Session } from '../framework/session';

/** The problems only add to what the command shows, so it does not wait long for them. */
const limitMs = 2_000;

export async function showWithProblems(
  { api, out }: Session,
  value: object,
  query: ProblemQuery,
  render: () => string,
): Promise<void> {
  const list = await api.ask('/v1/problems', query, limitMs).catch(() => undefined);
  const problems = list?.problems.filter(({ isMuted }) => !isMuted) ?? [];
  out.show({ ...value, ...(problems.length > 0 && { problems }) }, () => {
    const text = render();
    const lines = problems
      .filter(({ detail }) => !text.includes(detail))
      .map(({ severity, title, detail }) => {
        const mark = severity === 'broken' ? colors.red('✘') : colors.yellow('!');
        return `${mark} ${title}: ${printableLine(detail)}`;
      });
    return [text, ...(lines.length > 0 ? ['', ...lines] : [])].join('\n');
  });
}

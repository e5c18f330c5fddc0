// Writes the reference of problems from their table.

import { problemSections, type ProblemKind } from '@skein/problems';

const head = `# Problems

<!-- Do not edit: \`npm run docs\` writes this file from libs/messages/problems/src/table. -->

These are all problems that Skein can tell of. [Troubleshooting](../guides/troubleshooting.md) shows how to read and mute them. \`skein doctor\` prints each with its remedy, and ends with 5 if one is \`broken\`.`;

function rowOf(code: string, kind: ProblemKind): string {
  const { severity = 'warning', text, remedy } = kind;
  // The others have their remedy in their message, or as steps.
  const isTold =
    'facts' in kind || kind.steps !== undefined || /[`;]/.test(JSON.stringify(kind.message));
  return `| \`${code}\` | ${severity} | ${isTold ? text : `${text} ${remedy}`} |`;
}

export function problemReference(): string {
  const sections = Object.entries(problemSections).map(([title, kinds]) =>
    [
      `## ${title}`,
      '',
      '| code | severity | what is wrong |',
      '|---|---|---|',
      ...Object.entries<ProblemKind>(kinds).map(([code, kind]) => rowOf(code, kind)),
    ].join('\n'),
  );
  return `${[head, ...sections].join('\n\n')}\n`;
}

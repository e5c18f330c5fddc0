// Writes the reference of problems from their table.

import { problemSections, type ProblemKind } from '@skein/problems';

const head = `# Problems

<!-- Do not edit: \`npm run docs\` writes this file from libs/messages/problems/src/table. -->

These are all problems that Skein can tell of. [Troubleshooting](../guides/troubleshooting.md) shows how to read and mute them. \`skein doctor\` ends with 5 if one is \`broken\`. A problem is shown below its cause while it follows from another.`;

function remedyOf({ remedy, steps = [] }: ProblemKind): string {
  // A step that begins with a value says nothing without it.
  const commands = steps.flatMap((step) =>
    step === 'boot HOST' || step.run.startsWith('{') ? [] : `\`${step.run}\``,
  );
  const text = commands.length === 0 ? remedy : `${remedy} Run ${commands.join(', and then ')}.`;
  return text.replace(/\{(\w+)\}/g, (_, word: string) =>
    word.replace(/[A-Z]/g, '_$&').toUpperCase(),
  );
}

function rowOf(code: string, kind: ProblemKind): string {
  const { severity = 'warning', text, follows = [], followsOnHost = [] } = kind;
  const causes = [...new Set([...follows, ...followsOnHost])].filter((cause) => cause !== code);
  const cells = [`\`${code}\``, severity, text, remedyOf(kind), causes.join(', ')];
  return `| ${cells.join(' | ')} |`;
}

export function problemReference(): string {
  const sections = Object.entries(problemSections).map(([title, kinds]) =>
    [
      `## ${title}`,
      '',
      '| code | severity | what is wrong | remedy | can follow from |',
      '|---|---|---|---|---|',
      ...Object.entries<ProblemKind>(kinds).map(([code, kind]) => rowOf(code, kind)),
    ].join('\n'),
  );
  return `${[head, ...sections].join('\n\n')}\n`;
}

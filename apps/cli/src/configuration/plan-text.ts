// A plan as people and programs read it.

import { colors } from '@skein/cli-output';
import { printableLine } from '@skein/machine';
import { keyOf } from './fields';
import { isMarked, type Change, type Step } from './step';

/** Returns a text such as "network shop: set rules". */
export function titleOf(step: Step): string {
  const { action } = step;
  const names = step.changes.map(keyText);
  const detail =
    'service' in action ? ` ${action.service}` : 'device' in action ? ` ${action.device}` : '';
  const what = action.kind === 'change' ? ` ${names.join(', ')}` : detail;
  return printableLine(`${subjectText(step)}: ${action.kind}${what}`);
}

export function planText(steps: readonly Step[]): string {
  const lines = steps.flatMap((step, at) => [
    colors.bold(`${at + 1}. ${titleOf(step)}`),
    ...step.changes.map((change) => `   ${changeLine(step, change)}`),
  ]);
  return lines.join('\n');
}

export function stepJson(step: Step) {
  const changes = step.changes.map((change) => {
    const { from, to } = change;
    return { key: keyText(change), from, to, mark: markOf(change) };
  });
  return { subject: subjectText(step), action: step.action.kind, changes };
}

export function subjectText({ section, name }: Step): string {
  if (section === 'hosts') return `host ${name}`;
  return section === 'networks' ? `network ${name}` : 'cluster';
}

function keyText({ kind, name }: Change): string {
  return kind === 'option' ? keyOf(name) : `${kind} ${name}`;
}

/** The values of `mark` in the JSON of a plan. Scripts compare them, so they stay as they are. */
function markOf(change: Change): string | undefined {
  if (!isMarked(change)) return undefined;
  return change.opens ? 'ends a protection' : 'deletes';
}

/** Tells people why a marked change needs their confirmation. */
function warningOf({ section }: Step, { kind, opens }: Change): string {
  if (!opens) return 'deletes';
  if (section === 'backupSchedule') return 'deletes backups';
  if (section === 'hosts') return 'a network or a port trusts hosts with this label';
  if (kind === 'label') return 'may let more hosts in';
  if (kind === 'rule') return 'allows connections';
  if (kind === 'device') return 'lets a device in';
  return kind === 'port' ? 'opens a port' : 'allows more than before';
}

function changeLine(step: Step, change: Change): string {
  const { from, to } = change;
  const values = [from, to].filter((value) => value !== undefined).join(' → ');
  const text = printableLine(values === '' ? keyText(change) : `${keyText(change)}: ${values}`);
  const mark = isMarked(change) ? colors.yellow(`  ! ${warningOf(step, change)}`) : '';
  if (to === undefined) return `${colors.red(`- ${text}`)}${mark}`;
  return `${from === undefined ? colors.green(`+ ${text}`) : `~ ${text}`}${mark}`;
}

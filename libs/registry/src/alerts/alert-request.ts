// The one request that Slack, Discord, Mattermost and ntfy all take. Each reads its own fields,
// and ignores the others. Pure.

import type { RemedyStep } from '@skein/contracts';
import { timeText } from '@skein/problems';
import type { AlertMessage, ProblemChange } from './alert-record';

export interface AlertRequest {
  readonly method: 'GET' | 'POST';
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** Discord takes 2,000 characters, and ntfy 4,096 bytes. The other lines need the rest. */
const maxProblemBytes = 1_600;
/** A message that has waited longer says when it was written. */
const lateMs = 120_000;

export const heartbeatRequest: AlertRequest = { method: 'GET' };

export const testRequest = (managers: string): AlertRequest =>
  requestOf([headingOf(managers), 'This is a test. Problems of the cluster will arrive here.'], []);

export interface Delivery {
  /** The names of the cluster's managers, by which its owner knows it. */
  readonly managers: string;
  readonly dropped: number;
  readonly nowMs: number;
}

export function messageRequest(message: AlertMessage, delivery: Delivery): AlertRequest {
  const { at, changes } = message;
  const { managers, dropped, nowMs } = delivery;
  const shown: string[] = [];
  for (const text of changes.map(changeText)) {
    if (new TextEncoder().encode([...shown, text].join('\n')).length > maxProblemBytes) break;
    shown.push(text);
  }
  const further = message.further + changes.length - shown.length;
  const lines = [
    headingOf(managers),
    dropped > 0 && `${dropped} earlier messages could not be delivered, and were dropped.`,
    nowMs - at > lateMs && `This message is from ${timeText(at)}.`,
    ...shown,
    further > 0 && `${further} more problems have started or ended: run skein doctor`,
  ];
  return requestOf(
    lines.filter((line) => line !== false),
    changes,
  );
}

const headingOf = (managers: string): string =>
  managers === '' ? 'Skein' : `Skein on ${managers.slice(0, 100)}`;

function changeText({ state, severity, title, detail, remedy = [] }: ProblemChange): string {
  const word = state === 'ended' ? 'Ended' : severity === 'broken' ? 'Broken' : 'Warning';
  const lines = [
    `${word}: ${title}: ${detail}`,
    ...remedy.map((step) => `  → ${stepText(step)}`),
    ...(state === 'returned'
      ? ['  It comes and goes. The next message comes when it stays away.']
      : []),
  ];
  // A name must not begin a line of its own.
  return lines.map((line) => line.replaceAll(/\p{Cc}/gu, ' ')).join('\n');
}

function stepText(step: RemedyStep): string {
  if (step.action === 'boot') return `start the machine ${step.host}`;
  return `run${step.host === undefined ? '' : ` on ${step.host}`}: ${step.command}`;
}

function requestOf(lines: readonly string[], problems: readonly ProblemChange[]): AlertRequest {
  const message = lines.join('\n');
  // In a block of code, no chat formats a name, and Mattermost mentions nobody.
  const block = `\`\`\`\n${message.replaceAll('`', "'")}\n\`\`\``;
  const body = {
    // For Slack and Mattermost. Both read a mention such as <!channel> even in a block.
    text: block.replaceAll(/<(?=\S)/g, '‹'),
    content: block,
    allowed_mentions: { parse: [] },
    message,
    problems,
  };
  // These make ntfy show the field `message` in place of the whole body.
  const forNtfy = { 'x-template': 'yes', 'x-message': '{{.message}}' };
  const headers = { 'content-type': 'application/json', ...forNtfy };
  return { method: 'POST', headers, body: JSON.stringify(body) };
}

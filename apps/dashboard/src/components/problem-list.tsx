// The cluster's problems, above every view: one line while it is closed, and each cause with its
// remedy when it is open.

import type { Problem, RemedyStep } from '@skein/contracts';
import { keyOf, kindOf } from '@skein/problems';
import { useLive } from '../gateway/live-context';
import { StateMark } from './state-mark';
import { agoText, useNow } from './time';

const toneOf = ({ severity }: Problem) => (severity === 'broken' ? 'bad' : 'warn');

export function ProblemList() {
  const { problems } = useLive();
  const audible = problems.filter(({ isMuted }) => !isMuted);
  const causes = audible.filter(({ followsFrom }) => followsFrom === undefined);
  const [first] = causes;
  if (first === undefined) return null;
  const mutedCount = problems.length - audible.length;
  return (
    <details className={`problems ${toneOf(first)}`} data-testid="problems">
      <summary>
        <StateMark tone={toneOf(first)}>
          {causes.length === 1 ? '1 problem' : `${causes.length} problems`}
        </StateMark>
        <span className="first">
          {first.title}: {kindOf(first.code)?.text ?? first.detail}
        </span>
      </summary>
      <ul>
        {causes.map((cause) => (
          <Cause key={`${keyOf(cause)} ${cause.detail}`} cause={cause} all={audible} />
        ))}
      </ul>
      {mutedCount > 0 ? <p className="facts">Muted: {mutedCount}</p> : null}
    </details>
  );
}

export function Cause({
  cause,
  all,
}: {
  readonly cause: Problem;
  readonly all: readonly Problem[];
}) {
  const now = useNow(10_000);
  const { code, subject, title, detail, remedy = [], since = now } = cause;
  const following = all.filter(
    ({ followsFrom }) => followsFrom && keyOf(followsFrom) === keyOf(cause),
  );
  const affected = [...new Set(following.map((one) => one.title))].filter((one) => one !== title);
  return (
    <li>
      <StateMark tone={toneOf(cause)}>{title}</StateMark>
      <p>
        {detail.split('`').map((part, at) => (at % 2 === 1 ? <code key={at}>{part}</code> : part))}
      </p>
      {remedy.map((step) => (
        <Step key={JSON.stringify(step)} step={step} />
      ))}
      <p className="facts">
        <code>
          {code} {subject}
        </code>{' '}
        began {agoText(since, now)}.
        {affected.length > 0 ? ` This also affects: ${affected.join(', ')}.` : ''}
      </p>
    </li>
  );
}

function Step({ step }: { readonly step: RemedyStep }) {
  if (step.action === 'boot') return <p>Start the machine {step.host}.</p>;
  return (
    <p>
      Run{step.host === undefined ? '' : ` on ${step.host}`}: <code>{step.command}</code>
    </p>
  );
}

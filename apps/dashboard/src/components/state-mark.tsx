// Shows a state by shape, colour and text, so that none of these is required to recognize it.

import type { ReactNode } from 'react';
import type { Health } from '../model/health';

export type Tone = Health['tone'];

/** Full disc, triangle, cross, ring. */
const shapes: Record<Tone, ReactNode> = {
  good: <circle cx="6" cy="6" r="5" fill="currentColor" />,
  warn: <path d="M6 .8 11.6 11H.4Z" fill="currentColor" />,
  bad: (
    <path d="M2 2l8 8M10 2l-8 8" stroke="currentColor" strokeWidth="2.6" strokeLinecap="round" />
  ),
  idle: <circle cx="6" cy="6" r="4.2" fill="none" stroke="currentColor" strokeWidth="1.8" />,
};

interface StateProps {
  readonly tone: Tone;
  readonly children: ReactNode;
}

export function StateMark({ tone, children }: StateProps) {
  return (
    <span className={`state ${tone}`}>
      <svg width="12" height="12" viewBox="0 0 12 12" aria-hidden="true">
        {shapes[tone]}
      </svg>
      <span>{children}</span>
    </span>
  );
}

/** A state in a paragraph of its own. */
export function StateLine({ role, ...state }: StateProps & { readonly role?: 'alert' }) {
  return (
    <p role={role}>
      <StateMark {...state} />
    </p>
  );
}

export function HealthMark({ tone, text, reason }: Health) {
  return (
    <span title={reason}>
      <StateMark tone={tone}>{text}</StateMark>
    </span>
  );
}

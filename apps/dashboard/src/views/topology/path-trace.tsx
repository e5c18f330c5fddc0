// Traces the path between two endpoints, and highlights the first step that has failed.

import { useEffect, useState } from 'react';
import { notCheckedText, type ReplyOf, type explainContract } from '@skein/contracts';
import { tryConnection } from '../../actions/connection-actions';
import { useSource } from '../../gateway/live-context';
import type { Endpoint } from '../../model/world';
import { Permitted, useActions } from '../../parts/actions';
import { StateMark } from '../../parts/state-mark';

type Explained = ReplyOf<typeof explainContract>;

/** Long enough for the gateway to ask the hosts on the path. */
const limitMs = 10_000;

export function PathTrace(props: {
  readonly from: Endpoint;
  readonly to: Endpoint;
  /** The path is traced again when this changes. */
  readonly revision: number;
}) {
  const { from, to, revision } = props;
  const { client } = useSource();
  const actions = useActions();
  const [explained, setExplained] = useState<Explained | Error>();
  useEffect(() => {
    const ended = new AbortController();
    const query = { network: from.networkId, from: from.id, to: to.id };
    client.ask('/v1/explain', query, limitMs, ended.signal).then(
      (found) => setExplained(found),
      (thrown: unknown) => {
        if (!ended.signal.aborted) setExplained(thrown as Error);
      },
    );
    return () => ended.abort();
  }, [client, from.networkId, from.id, to.id, revision]);

  if (explained === undefined) return <p className="soft">Checking the hosts on the path…</p>;
  if (explained instanceof Error)
    return (
      <p role="alert">
        <StateMark tone="bad">{explained.message}</StateMark>
      </p>
    );
  const firstWrong = explained.firstWrong ?? -1;
  return (
    <>
      <p className="verdict" role="status">
        {explained.ok ? (
          <StateMark tone="good">The path is complete</StateMark>
        ) : explained.isUnknown ? (
          <StateMark tone="warn">Unknown: {explained.steps[firstWrong]?.step}</StateMark>
        ) : (
          <StateMark tone="bad">Broken at: {explained.steps[firstWrong]?.step}</StateMark>
        )}
        <span className="soft"> at revision {explained.revision}</span>
      </p>
      <p className="soft">{notCheckedText}</p>
      <p>
        <Permitted>
          <button onClick={() => actions.open(tryConnection(client, from, to))}>
            Try a connection
          </button>
        </Permitted>
      </p>
      {actions.dialog}
      <ol className="steps" tabIndex={0} aria-label="Steps of the path">
        {explained.steps.map(({ step, ok, isUnknown, detail }, index) => (
          <li key={index} className={index === firstWrong ? 'first-wrong' : ''}>
            <StateMark tone={ok ? 'good' : isUnknown ? 'warn' : 'bad'}>{step}</StateMark>
            <span>{detail}</span>
          </li>
        ))}
      </ol>
    </>
  );
}

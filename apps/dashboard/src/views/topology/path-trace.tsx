// Traces the path between two endpoints, and highlights the first step that has failed.

import { notCheckedText, SkeinError, type ReplyOf, type explainContract } from '@skein/contracts';
import { tryConnection } from '../../actions/connection-actions';
import { useSource } from '../../gateway/live-context';
import { usePolled, type Poll } from '../../gateway/use-polled';
import type { Endpoint } from '../../model/world';
import { Permitted, useActions } from '../../components/actions';
import { StateLine, StateMark } from '../../components/state-mark';

type Explained = ReplyOf<typeof explainContract>;

/** Long enough for the gateway to ask the hosts on the path. */
const limitMs = 10_000;

/** A container that stops, or an entry that a kernel loses, causes no event. */
const poll: Poll<Explained | Error> = {
  read: (client, path) => {
    const [network, from, to] = path.split(' ');
    return client.ask('/v1/explain', { network, from, to }, limitMs).catch(SkeinError.from);
  },
  everyMs: () => 2_000,
};

export function PathTrace({ from, to }: { readonly from: Endpoint; readonly to: Endpoint }) {
  const { client } = useSource();
  const actions = useActions();
  const explained = usePolled(`${from.networkId} ${from.id} ${to.id}`, poll);
  if (explained === undefined) return <p className="soft">Checking the hosts on the path…</p>;
  if (explained instanceof Error)
    return (
      <StateLine role="alert" tone="bad">
        {explained.message}
      </StateLine>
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

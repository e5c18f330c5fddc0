// Traces the path between two endpoints, and highlights the first step that has failed.

import { notCheckedText, SkeinError, type ReplyOf, type explainContract } from '@skein/contracts';
import { tryConnection } from '../../actions/connection-actions';
import { useLive, useSource } from '../../gateway/live-context';
import { usePolled, type Poll } from '../../gateway/use-polled';
import type { Endpoint } from '../../model/world';
import { Permitted, useActions } from '../../components/actions';
import { StateLine, StateMark } from '../../components/state-mark';

type Explained = ReplyOf<typeof explainContract>;

/** The other steps have names that need no translation. */
const stepTitles: Readonly<Record<string, string>> = {
  balancer: 'load balancer',
  filter: 'source filter',
  holder: 'address',
  mtu: 'packet size',
  plugged: 'interface',
  probe: 'test packets',
  programmed: 'settings of the host',
  rows: 'forwarding entries',
  uplink: 'way to the outside',
};
const titleOf = (step = ''): string => stepTitles[step] ?? step;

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
  const mayTrace = useLive().ownNetworks === undefined;
  const explained = usePolled(mayTrace ? `${from.networkId} ${from.id} ${to.id}` : undefined, poll);
  if (!mayTrace)
    return <p className="soft">Only a token for the whole cluster can trace a path.</p>;
  if (explained === undefined) return <p className="soft">Checking the hosts on the path…</p>;
  if (explained instanceof Error)
    return (
      <StateLine role="alert" tone="bad">
        {explained.message}
      </StateLine>
    );
  const firstWrong = explained.firstWrong ?? -1;
  const wrong = explained.steps[firstWrong];
  return (
    <>
      <p className="verdict" role="status">
        {explained.ok ? (
          <StateMark tone="good">The path is complete</StateMark>
        ) : explained.isUnknown ? (
          <StateMark tone="warn">Could not check the {titleOf(wrong?.step)}</StateMark>
        ) : (
          <StateMark tone="bad">The path is broken</StateMark>
        )}
        {wrong && <span className="reason">{wrong.detail}</span>}
      </p>
      <p className="soft">{notCheckedText}</p>
      <p>
        <Permitted>
          <button className="plain" onClick={() => actions.open(tryConnection(client, from, to))}>
            Try a connection
          </button>
        </Permitted>
      </p>
      {actions.dialog}
      <ol className="steps" tabIndex={0} aria-label="Steps of the path">
        {explained.steps.map(({ step, ok, isUnknown, detail }, index) => (
          <li key={index} className={index === firstWrong ? 'first-wrong' : ''}>
            <StateMark tone={ok ? 'good' : isUnknown ? 'warn' : 'bad'}>{titleOf(step)}</StateMark>
            <span>{detail}</span>
          </li>
        ))}
      </ol>
    </>
  );
}

// The hosts: their state, endpoints and programmed revision, and the reachability between them.

import { drainHost, undrainHost } from '../../actions/host-actions';
import { Permitted, useActions, type Actions } from '../../components/actions';
import { Card, Figures, Nothing } from '../../components/card';
import { useFound } from '../../components/selection';
import { StateMark } from '../../components/state-mark';
import { agoText, dateText, useNow } from '../../components/time';
import { useInterest, useLive, useSource } from '../../gateway/live-context';
import type { Heard, Reachability } from '../../gateway/live';
import { healthOf } from '../../model/health';
import { byName, type Host, type World } from '../../model/world';
import { isLargeMatrix, ReachabilityMatrix } from './reachability-matrix';
import '../../style/hosts.css';
import { ListTable, RowButton } from '../../components/table';

export default function HostsView() {
  useInterest('hosts');
  const { world, reachability, heard } = useLive();
  const actions = useActions();
  const hosts = byName(world.hosts.values());
  const up = hosts.filter(({ state }) => state === 'up').length;
  const repairs = hosts.reduce((sum, { repairs: count = 0 }) => sum + count, 0);
  const width = isLargeMatrix(reachability) ? 'wide' : 'half';
  return (
    <>
      <Figures
        figures={[
          { name: 'Up', value: `${up} of ${hosts.length}`, note: gossipNote(hosts) },
          { name: 'Endpoints', value: world.endpoints.size, note: endpointsNote(world) },
          {
            name: 'Tested paths',
            value: reachability?.pairs.length ?? '–',
            note: pathsNote(hosts.length - up, reachability),
          },
          { name: 'Repairs', value: repairs, note: 'of changes by other programs' },
        ]}
      />
      <Card title="Hosts" end={<Permitted />}>
        {actions.dialog}
        <HostTable hosts={hosts} actions={actions} />
      </Card>
      <HostFaults hosts={hosts} />
      <div className="grid">
        <Card
          className={width}
          title="Reachability"
          note="from row to column, tested with full-size frames"
        >
          <ReachabilityMatrix reachability={reachability} />
        </Card>
        <Card className={width} title="Repairs and changes" note="since this page was opened">
          <HostEvents heard={heard} />
        </Card>
      </div>
    </>
  );
}

/** What hosts failed to program, with the error of their kernel. */
function HostFaults({ hosts }: { readonly hosts: readonly Host[] }) {
  const faults = hosts.flatMap(({ id, name, faults: own = [] }) =>
    own.map((fault, at) => ({ ...fault, host: name, key: `${id} ${at}` })),
  );
  if (faults.length === 0) return null;
  return (
    <Card title="Faults" note="what hosts failed to program, and why">
      <ul className="happenings" aria-label="Faults of hosts">
        {faults.map(({ key, host, network, endpoint, message }) => (
          <li key={key}>
            <StateMark tone="bad">
              {[host, network, endpoint].filter((each) => each !== undefined).join(' / ')}
            </StateMark>
            <span className="what">{message}</span>
          </li>
        ))}
      </ul>
    </Card>
  );
}

function HostTable({ hosts, actions }: { readonly hosts: Host[]; readonly actions: Actions }) {
  const { world } = useLive();
  const { client } = useSource();
  const now = useNow();
  const found = useFound(hosts, ({ name, state, vtep = '' }) => [name, state, vtep]);
  if (hosts.length === 0)
    return (
      <Nothing title="No hosts">
        <code>skein host token create</code> creates a token to join one
      </Nothing>
    );
  const newest = Math.max(world.revision, ...hosts.map(({ programmed = 0 }) => programmed));
  const look = 'number spare';
  const tooltip = `latest revision: ${newest}`;
  const drainButton = (host: Host) => {
    const verb = host.isDraining ? 'Undrain' : 'Drain';
    const action = () =>
      host.isDraining ? undrainHost(client, host) : drainHost(client, world, host);
    return <RowButton verb={verb} subject={host.name} onClick={() => actions.open(action())} />;
  };
  return (
    <ListTable
      label="Hosts"
      isTall
      className="hosts"
      rows={found}
      keyOf={({ id }) => id}
      keyAttribute="data-host"
      columns={[
        { title: 'Host', cell: nameWithDrain },
        { title: 'State', cell: (host) => <CommittedState host={host} now={now} /> },
        { title: 'Peers report', look: 'spare', cell: (host) => <PeersSay host={host} /> },
        { title: 'Lease', look: 'spare', cell: ({ lease }) => <Lease lease={lease} /> },
        { title: 'Address', look: 'mono spare', cell: ({ vtep }) => vtep },
        { title: 'Features', look: 'soft spare', cell: featureList },
        { title: 'Networks', look, cell: ({ networks }) => networks },
        { title: 'Endpoints', look, cell: ({ endpoints }) => endpoints },
        { title: 'Programmed', look, tooltip, cell: ({ programmed }) => programmed },
        { title: 'Repairs', look, cell: ({ repairs }) => repairs },
      ]}
      buttons={actions.mayChange && drainButton}
    />
  );
}

const nameWithDrain = ({ name, isDraining }: Host) => (
  <>
    {name} {isDraining && <span className="tag">drained</span>}
  </>
);

const featureList = ({ features = [] }: Host) => (
  <details>
    <summary>{features.length}</summary>
    {features.join('\n')}
  </details>
);

function CommittedState({ host, now }: { readonly host: Host; readonly now: number }) {
  const { state, since, reason, heldBackMs } = host;
  return (
    <span title={reason}>
      <StateMark tone={state === 'up' ? 'good' : 'bad'}>{state}</StateMark>{' '}
      {since === undefined ? null : (
        <time className="soft" dateTime={new Date(since).toISOString()} title={dateText(since)}>
          {agoText(since, now)}
        </time>
      )}
      {heldBackMs === undefined ? null : (
        <span className="tag">flapping, down for {Math.ceil(heldBackMs / 1_000)} s</span>
      )}
    </span>
  );
}

/** The state of the host according to gossip, and the hosts that report it as suspect or dead. */
function PeersSay({ host }: { readonly host: Host }) {
  const { udpBlockedFrom: blocked = [], opinions } = host;
  const { alive, suspect, dead } = opinions ?? { alive: 0, suspect: [], dead: [] };
  const accused = dead.length > 0 ? 'dead' : 'suspect';
  const by = dead.length > 0 ? dead : suspect;
  if (by.length > 0) {
    const title = `reported by ${by.join(', ')}; ${alive} report it alive`;
    return (
      <span title={title}>
        <StateMark tone={accused === 'dead' ? 'bad' : 'warn'}>{accused}</StateMark>{' '}
        <span className="soft">by {few(by)}</span>
      </span>
    );
  }
  if (blocked.length > 0)
    return <StateMark tone="warn">only TCP from {blocked.join(', ')}</StateMark>;
  if (alive === 0) return <StateMark tone="idle">no reports</StateMark>;
  return (
    <>
      <StateMark tone="good">alive</StateMark> <span className="soft">by {alive}</span>
    </>
  );
}

const few = (hosts: readonly string[]): string =>
  hosts.length > 2 ? `${hosts.slice(0, 2).join(', ')} and ${hosts.length - 2}` : hosts.join(', ');

function Lease({ lease }: { readonly lease: Host['lease'] }) {
  if (lease === undefined) return <span className="soft">none</span>;
  const { epoch, bootId, leftMs, fences } = lease;
  const silent = fences.length === 0 ? 'no network' : fences.join(', ');
  return (
    <span title={`boot ${bootId}; required to send on: ${silent}`}>
      {leftMs === 0 ? (
        <StateMark tone="bad">expired</StateMark>
      ) : (
        <span>{(leftMs / 1_000).toFixed(1)} s</span>
      )}{' '}
      <span className="soft">epoch {epoch}</span>
    </span>
  );
}

function HostEvents({ heard }: { readonly heard: readonly Heard[] }) {
  const now = useNow();
  const shown = heard.filter(({ type }) => /^(host|kernel)\./.test(type)).slice(0, 12);
  if (shown.length === 0)
    return <Nothing title="Nothing yet">shows repairs, and hosts that go up or down</Nothing>;
  return (
    <ol className="happenings">
      {shown.map(({ key, type, at, body, subject }) => (
        <li key={key}>
          <StateMark
            tone={type === 'host.up' ? 'good' : /repaired|started/.test(type) ? 'warn' : 'bad'}
          >
            {subject ?? String(body['hostId'] ?? '')} {type.split('.')[1]}
          </StateMark>
          <span className="soft what">{String(body['reason'] ?? body['name'] ?? '')}</span>
          <time className="soft">{agoText(at, now)}</time>
        </li>
      ))}
    </ol>
  );
}

function pathsNote(downCount: number, reachability: Reachability | undefined): string {
  const { pairs = [] } = reachability ?? {};
  const troubled = pairs.filter(({ state }) => state !== 'ok').length;
  if (downCount > 0) return downCount === 1 ? '1 host is down' : `${downCount} hosts are down`;
  if (troubled > 0) return `${troubled} with problems`;
  return pairs.length === 0 ? '' : 'all work with full-size frames';
}

function gossipNote(hosts: readonly Host[]): string {
  const blocked = hosts.filter(({ udpBlockedFrom = [] }) => udpBlockedFrom.length > 0).length;
  return blocked === 0 ? '' : `${blocked} with blocked UDP`;
}

function endpointsNote(world: World): string {
  const others = world.endpoints.values().filter((one) => healthOf(world, one).tone !== 'good');
  const { length } = others.toArray();
  return length === 0 ? 'all live' : `${length} not live`;
}

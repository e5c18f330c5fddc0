// The live state of the managers: leader, replication of the log, elections, and tolerated failures.

import { Permitted } from '../../components/actions';
import { Card, Figures } from '../../components/card';
import { StateLine } from '../../components/state-mark';
import { dateText, durationText, timeText } from '../../components/time';
import { useInterest, useLive } from '../../gateway/live-context';
import { commitRates, quorumMargin, type Election, type Raft } from '../../model/raft';
import { bytesText } from '../../model/traffic';
import { LineChart } from '../../components/line-chart';
import { LogStrips } from './log-strips';
import { ManagerTable } from './manager-table';
import { RaftRing } from './raft-ring';
import '../../style/raft.css';

export default function RaftView() {
  useInterest('raft');
  const { raft } = useLive();
  const member = raft.store === 'etcd' ? 'member' : 'manager';
  return (
    <>
      <RaftFigures raft={raft} />
      <div className="grid">
        <Card
          className="half"
          title={raft.store === 'etcd' ? 'Members of etcd' : 'Managers'}
          note={raft.leaderId === null ? 'no leader' : `leader: ${raft.leaderId}`}
        >
          <RaftRing raft={raft} />
        </Card>
        <Card className="half" title="Log" note={`newest entries on each ${member}`}>
          <LogStrips raft={raft} />
        </Card>
        <Card className="wide found" title={`Each ${member}`} end={<Permitted required="admin" />}>
          <ManagerTable raft={raft} />
        </Card>
        <Card className="third" title="Elections" note="since this page was opened">
          <Elections elections={raft.elections} />
        </Card>
        <Charts raft={raft} />
      </div>
    </>
  );
}

function RaftFigures({ raft }: { readonly raft: Raft }) {
  const { voters, healthy, needed, spare } = quorumMargin(raft);
  return (
    <>
      <Figures
        figures={[
          {
            name: 'Leader',
            value: raft.leaderId ?? 'none',
            note: raft.leaderId === null ? 'election in progress' : `since term ${raft.term}`,
          },
          {
            name: 'Term',
            value: raft.term,
            note: `${raft.elections.length} since this page was opened`,
          },
          { name: 'Committed', value: raft.commitIndex, note: `of ${raft.lastIndex} in the log` },
          {
            name: 'Store',
            value: raft.bytes === undefined ? '–' : bytesText(raft.bytes),
            note: quotaText(raft.quotaBytes),
          },
          {
            name: 'Tolerated failures',
            value: spare < 0 ? 'quorum lost' : spare,
            note: `${healthy} of ${voters} voters healthy, ${needed} needed`,
          },
        ]}
      />
      {raft.alarms.length > 0 && (
        <StateLine role="alert" tone="bad">
          Alarm: {raft.alarms.join(', ')}
        </StateLine>
      )}
    </>
  );
}

/** Older releases of etcd don't report theirs. */
function quotaText(quotaBytes: number | undefined): string {
  return quotaBytes ? `of at most ${bytesText(quotaBytes)}` : 'no known limit';
}

function Elections({ elections }: { readonly elections: readonly Election[] }) {
  return (
    <ol className="elections" aria-live="polite" tabIndex={0} aria-label="Elections">
      {elections.map(({ term, leaderId, at, withoutLeaderMs, isFirstSeen }) => (
        <li key={term} data-term={term}>
          <span className="term">{term}</span>
          <span>
            <b>{leaderId}</b> {isFirstSeen ? 'was leader' : 'was elected'}
            <span className="soft">
              {isFirstSeen ? ' when this page was opened' : ''}
              {withoutLeaderMs === undefined
                ? ''
                : `; no leader for ${durationText(withoutLeaderMs)}`}
            </span>
          </span>
          <time className="soft" dateTime={new Date(at).toISOString()} title={dateText(at)}>
            {timeText(at)}
          </time>
        </li>
      ))}
    </ol>
  );
}

function Charts({ raft }: { readonly raft: Raft }) {
  const { samples, managers, store } = raft;
  const times = samples.map(({ at }) => at / 1_000);
  return (
    <>
      {store === 'etcd' ? null : (
        <Card className="third" title="Disk latency" note="ms per durable write">
          <LineChart
            label="Disk latency of each manager, in milliseconds"
            times={times}
            unit="ms"
            lines={managers.map(({ id }, index) => ({
              name: id,
              color: `net-${index % 10}`,
              values: samples.map(({ diskLatencyMs }) => diskLatencyMs[id] ?? null),
            }))}
          />
        </Card>
      )}
      <Card className="third" title="Commits" note="log entries per second">
        <LineChart
          label="Committed log entries per second"
          times={times}
          unit="/s"
          lines={[{ name: 'commits', color: 'accent', values: commitRates(samples) }]}
        />
      </Card>
    </>
  );
}

// Stands in for a view until the cluster has answered. Without a quorum, the managers still answer
// one by one.

import { useLive } from '../gateway/live-context';
import { Card, Loading } from './card';
import { StateMark } from './state-mark';
import { ListTable } from './table';

export function WithoutData() {
  const { replicas, raft } = useLive();
  if (raft.leaderlessSince === null || replicas.length === 0) return <Loading />;
  return (
    <Card title="Managers" note="the other data needs a majority of them">
      <ListTable
        label="Managers"
        rows={replicas}
        keyOf={({ id }) => id}
        columns={[
          { title: 'Manager', cell: ({ id }) => id },
          {
            title: 'State',
            cell: ({ status }) => (
              <StateMark tone={status ? 'good' : 'bad'}>{status ? 'answers' : 'silent'}</StateMark>
            ),
          },
          { title: 'Log entries', look: 'number', cell: ({ status }) => status?.lastIndex },
        ]}
      />
    </Card>
  );
}

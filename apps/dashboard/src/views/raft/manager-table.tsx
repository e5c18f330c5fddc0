// The table of the managers, with buttons to transfer leadership.

import type { GatewayClient } from '@skein/gateway-client';
import { useSource } from '../../gateway/live-context';
import type { Manager, Raft } from '../../model/raft';
import { noResult, type Action } from '../../components/action-dialog';
import { useActions } from '../../components/actions';
import { useFound } from '../../components/selection';
import { StateMark, type Tone } from '../../components/state-mark';
import { roleWord } from './raft-ring';
import { ListTable, RowButton } from '../../components/table';

export function ManagerTable({ raft }: { readonly raft: Raft }) {
  const { client } = useSource();
  const { mayChange, open, dialog } = useActions('admin');
  const managers = useFound(raft.managers, (manager) => [manager.id, roleWord(manager)]);
  const { leaderId, lastIndex } = raft;
  const look = 'number';
  const leaderButton = ({ id, isVoter, healthy }: Manager) => (
    <RowButton
      verb="Make leader"
      subject={`of ${id}`}
      disabled={leaderId === null || id === leaderId || !isVoter || !healthy}
      onClick={() => open(transferLeadership(client, leaderId, id))}
    />
  );
  return (
    <>
      <ListTable
        label="Managers"
        rows={managers}
        keyOf={({ id }) => id}
        columns={[
          { title: raft.store === 'etcd' ? 'Member' : 'Manager', cell: ({ id }) => id },
          {
            title: 'Role',
            cell: (one) => <StateMark tone={toneOf(one)}>{roleWord(one)}</StateMark>,
          },
          { title: 'Term', look, cell: ({ term }) => term },
          { title: 'Log end', look, cell: ({ matchIndex }) => matchIndex },
          { title: 'Behind', look, cell: ({ matchIndex }) => Math.max(0, lastIndex - matchIndex) },
          { title: 'Snapshot', look, cell: ({ snapshotIndex }) => snapshotIndex },
          {
            title: 'Disk',
            look,
            cell: ({ diskLatencyMs }) => diskLatencyMs?.toFixed(1).concat(' ms'),
          },
          { title: 'Version', look: 'soft', cell: ({ version }) => version },
        ]}
        buttons={mayChange && leaderButton}
      />
      {dialog}
    </>
  );
}

function toneOf({ role, healthy, isRecovering }: Manager): Tone {
  if (role === 'unreachable') return 'bad';
  if (role === 'candidate' || role === 'preCandidate' || isRecovering) return 'warn';
  return healthy ? 'good' : 'warn';
}

function transferLeadership(client: GatewayClient, from: string | null, to: string): Action {
  return {
    title: `Transfer leadership to ${to}?`,
    verb: `Make ${to} leader`,
    preview: () => (
      <p>
        {from ?? 'The leader'} steps down when {to} has caught up. Writes are delayed briefly; no
        data is lost.
      </p>
    ),
    progress: () => `transferring leadership to ${to}`,
    run: () => client.post('/v1/cluster/leader', { to }).then(noResult),
  };
}

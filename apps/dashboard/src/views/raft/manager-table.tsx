// The table of the managers, with buttons to transfer leadership.

import type { GatewayClient } from '@skein/gateway-client';
import { useSource } from '../../gateway/live-context';
import type { Manager, Raft } from '../../model/raft';
import type { Action } from '../../parts/action-dialog';
import { useActions } from '../../parts/actions';
import { useFound } from '../../parts/selection';
import { StateMark, type Tone } from '../../parts/state-mark';
import { roleWord } from './raft-ring';
import { Headings, numeric, Table } from '../../parts/table';

export function ManagerTable({ raft }: { readonly raft: Raft }) {
  const { client } = useSource();
  const { mayChange, open, dialog } = useActions('admin');
  const managers = useFound(raft.managers, (manager) => `${manager.id} ${roleWord(manager)}`);
  return (
    <>
      <Table label="Managers">
        <Headings
          columns={[
            raft.store === 'etcd' ? 'Member' : 'Manager',
            'Role',
            ...numeric('Term', 'Log end', 'Behind', 'Snapshot', 'Disk'),
            'Version',
          ]}
          hasActions={mayChange}
        />
        <tbody>
          {managers.map((manager) => (
            <tr key={manager.id}>
              <th scope="row">{manager.id}</th>
              <td>
                <StateMark tone={toneOf(manager)}>{roleWord(manager)}</StateMark>
              </td>
              <td className="number">{manager.term}</td>
              <td className="number">{manager.matchIndex}</td>
              <td className="number">{Math.max(0, raft.lastIndex - manager.matchIndex)}</td>
              <td className="number">{manager.snapshotIndex ?? '–'}</td>
              <td className="number">
                {manager.diskLatencyMs === undefined
                  ? '–'
                  : `${manager.diskLatencyMs.toFixed(1)} ms`}
              </td>
              <td className="soft">{manager.version ?? '–'}</td>
              {mayChange ? (
                <td className="number">
                  <button
                    className="plain"
                    disabled={
                      raft.leaderId === null ||
                      manager.id === raft.leaderId ||
                      !manager.isVoter ||
                      !manager.healthy
                    }
                    onClick={() => open(transferLeadership(client, raft.leaderId, manager.id))}
                  >
                    Make leader<span className="unseen"> of {manager.id}</span>
                  </button>
                </td>
              ) : null}
            </tr>
          ))}
        </tbody>
      </Table>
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
    run: async () => {
      await client.post('/v1/cluster/leader', { to });
      return undefined;
    },
  };
}

// The policy, the encryption and the rules of a network, with the buttons that change them.

import { useState, type ReactNode } from 'react';
import { SkeinError, undefinedIf } from '@skein/contracts';
import { unmatchedText } from '@skein/gateway-client';
import {
  addRule,
  deleteRule,
  policyTexts,
  switchPolicy,
  takeSuggestion,
  type Policy,
} from '../../actions/policy-actions';
import { Warnings } from '../../actions/policy-effects';
import { Permitted, useActions } from '../../components/actions';
import { Card, Loading } from '../../components/card';
import { StateLine, StateMark } from '../../components/state-mark';
import { FoundTable, RowButton } from '../../components/table';
import { useSource } from '../../gateway/live-context';
import { usePolled, type Poll } from '../../gateway/use-polled';
import { withShortProjects } from '../../model/names-text';
import type { Network } from '../../model/world';

const poll: Poll<Policy | undefined> = {
  read: (client, network) =>
    client
      .ask('/v1/networks/{network}/policy', { network })
      .catch(undefinedIf('network_not_found')),
  everyMs: (last) => 1_000 + (last?.rules.length ?? 0) * 2,
};
const policies = ['allow', 'audit', 'deny'] as const;

export function PolicyCard({
  network,
  choice,
}: {
  readonly network: Network;
  readonly choice: ReactNode;
}) {
  const policy = usePolled(network.id, poll);
  return (
    <Card className="wide" title="Policy" note={`of ${network.name}`} end={<Permitted />}>
      {choice}
      {policy === undefined ? <Loading /> : <Rules policy={policy} network={network} />}
    </Card>
  );
}

function Rules({ policy, network }: { readonly policy: Policy; readonly network: Network }) {
  const { client } = useSource();
  const { mayChange, open, dialog } = useActions();
  const [failure, setFailure] = useState<string>();
  const suggest = async (): Promise<void> => {
    setFailure(undefined);
    const values = { network: network.id };
    const present = await client.get('/v1/networks/{network}/policy', values);
    const suggestion = await client.get('/v1/networks/{network}/policy/suggestion', values);
    open(takeSuggestion(client, present, suggestion));
  };
  return (
    <>
      {dialog}
      <p className="verdict" data-testid="policy">
        <StateMark tone={policy.policy === 'deny' ? 'good' : 'idle'}>
          Policy {policy.policy}.
        </StateMark>{' '}
        <span className="soft">{policyTexts[policy.policy]}</span>
      </p>
      <p className="verdict">
        <StateMark tone={network.encrypted ? 'good' : 'idle'}>
          {network.encrypted ? 'Encrypted' : 'Not encrypted'}
        </StateMark>
      </p>
      {mayChange && (
        <p className="button-row">
          {policies
            .filter((other) => other !== policy.policy)
            .map((other) => (
              <button
                key={other}
                className="plain"
                onClick={() => open(switchPolicy(client, policy, other))}
              >
                Switch to {other}
              </button>
            ))}
          {policy.policy !== 'allow' && (
            <button
              className="plain"
              onClick={() =>
                void suggest().catch((thrown: unknown) =>
                  setFailure(SkeinError.from(thrown).message),
                )
              }
            >
              Suggest rules
            </button>
          )}
          <button className="plain" onClick={() => open(addRule(client, network.name))}>
            Add a rule
          </button>
        </p>
      )}
      {failure && (
        <StateLine role="alert" tone="bad">
          {failure}
        </StateLine>
      )}
      <Warnings texts={policy.unmatched.map(unmatchedText)} />
      {policy.rules.length === 0 ? (
        <p className="soft">No rules</p>
      ) : (
        <FoundTable
          label="Rules"
          isTall
          rows={policy.rules}
          keyOf={({ name }) => name}
          textsOf={({ name, from, to, ports = [] }) => [
            name,
            ...[from, to].map(withShortProjects),
            ...ports,
          ]}
          columns={[
            { title: 'Rule', cell: ({ name }) => name },
            { title: 'From', look: 'mono wrapped', cell: ({ from }) => withShortProjects(from) },
            { title: 'To', look: 'mono wrapped', cell: ({ to }) => withShortProjects(to) },
            { title: 'Ports', look: 'mono', cell: ({ ports }) => ports?.join(', ') ?? 'any' },
          ]}
          buttons={
            mayChange &&
            ((rule) => (
              <RowButton
                verb="Delete"
                subject={`rule ${rule.name}`}
                onClick={() => open(deleteRule(client, network.name, rule.name))}
              />
            ))
          }
        />
      )}
    </>
  );
}

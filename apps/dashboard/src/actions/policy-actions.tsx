// The dialogs that change a network's policy and its rules. They use the same terms as `skein
// policy`, and each first shows the flows that it would cut or open.

import type { changePolicyContract, ReplyOf, suggestPolicyContract } from '@skein/contracts';
import { SkeinError, undefinedIf } from '@skein/contracts';
import {
  coverageWarnings,
  withProjects,
  type GatewayClient,
  type GetReplies,
} from '@skein/gateway-client';
import { flowPortText, prefixOfPeer, ruleLine, selectorKey, selectorOfPeer } from '@skein/share';
import type { Flow, FlowPeer } from '@skein/share';
import { isRefused, presentFlows } from '../model/flow-map';
import { namesText, withShortProjects } from '../model/names-text';
import { noResult, type Action, type Values } from '../components/action-dialog';
import { Effects, FlowLines, Warnings } from './policy-effects';

export type Policy = GetReplies['/v1/networks/{network}/policy'];
type Changed = ReplyOf<typeof changePolicyContract>;

const route = '/v1/networks/{network}/policy';
const waiting = () => 'waiting for the hosts';

export const policyTexts = {
  allow: 'Every connection passes.',
  audit: 'Every connection passes, and Skein records which ones deny would refuse.',
  deny: 'A connection needs a rule.',
} as const;

function confirmation({ behind }: Pick<Changed, 'behind'>) {
  if (behind.length === 0) return undefined;
  return <p>The change is stored. These hosts have not confirmed it yet: {namesText(behind)}.</p>;
}

export function switchPolicy(
  client: GatewayClient,
  { network, policy: former }: Policy,
  policy: Policy['policy'],
): Action {
  /** The rules that the operator has seen the effects of. */
  let seen: Policy | undefined;
  return {
    title: `Switch ${network} to ${policy}?`,
    verb: `Switch to ${policy}`,
    preview: () => <p>{policyTexts[policy]}</p>,
    dryRun: async () => {
      seen = await client.get(route, { network });
      if (policy === 'deny') {
        const [effects, ways] = await Promise.all([
          denyEffects(client, seen),
          waysPast(client, network),
        ]);
        return (
          <>
            {effects}
            <Warnings texts={ways} />
          </>
        );
      }
      if (former !== 'deny') return <p>No flow is cut or opened.</p>;
      const { flows } = await client.get('/v1/networks/{network}/flows', { network });
      const opened = presentFlows(flows, 'deny').filter(isRefused);
      return (
        <>
          <Warnings texts={['This opens all connections, also those that nobody has tried yet']} />
          <FlowLines title="Opens" flows={opened} />
        </>
      );
    },
    progress: waiting,
    run: async () => {
      if ((await client.get(route, { network })).revision !== seen?.revision)
        throw new SkeinError('precondition_failed', 'The rules have changed');
      const { behind = [] } = await client.patch('/v1/networks/{network}', { policy }, { network });
      return confirmation({ behind });
    },
  };
}

async function denyEffects(client: GatewayClient, { network, rules }: Policy) {
  const { refused } = await client.post(route, { rules }, { network, dryRun: true });
  if (refused?.collected !== 'all')
    return (
      <Warnings
        texts={[
          'Nobody knows which flows this would cut. Switch to audit first, and use the application for a while',
        ]}
      />
    );
  const isUntested = refused.flows.length === 0 && !refused.allowed;
  return (
    <>
      <FlowLines title="Cuts" flows={refused.flows} none="Cuts no flow that was seen lately." />
      <Warnings
        texts={[
          ...(isUntested ? ['No connection was seen yet, so the rules are untested'] : []),
          ...coverageWarnings(refused),
        ]}
      />
    </>
  );
}

/** A token for some networks may not ask this. The switch itself closes Docker's bridge. */
async function waysPast(client: GatewayClient, network: string): Promise<string[]> {
  const found = await client.get(`${route}/ways-out`, { network }).catch(undefinedIf('forbidden'));
  return (
    found?.ways.filter(({ kind }) => kind !== 'docker_bridge').map(({ detail }) => detail) ?? []
  );
}

/** A rule for one outside address must not let in all others. */
function selectorText(peer: FlowPeer, end: 'from' | 'to'): string | undefined {
  const selector = selectorOfPeer(peer, end);
  const isOutside =
    selector !== undefined && 'outside' in selector && !selectorKey(selector).startsWith('domain=');
  return selector && selectorKey(isOutside ? { outside: prefixOfPeer(peer) } : selector);
}

/** Undefined if no rule can select one of its peers. */
export function allowFlow(client: GatewayClient, network: string, flow: Flow): Action | undefined {
  const [from, to] = [selectorText(flow.from, 'from'), selectorText(flow.to, 'to')];
  if (from === undefined || to === undefined) return undefined;
  const ports = flow.port || flow.protocol === 'icmp' ? flowPortText(flow) : 'any';
  return { ...addRule(client, network, { from, to, ports }), title: 'Allow this flow?' };
}

export function addRule(client: GatewayClient, network: string, initial: Values = {}): Action {
  const send = async ({ from = '', to = '', ports = '' }: Values, dryRun?: true, key?: string) => {
    const notes: string[] = [];
    const sides = await withProjects({ api: client, note: (text) => notes.push(text) }, network, {
      from,
      to,
    });
    const changed = await client.post(
      `${route}/rules`,
      { ...sides, ports: [ports] },
      { network, dryRun },
      key,
    );
    return { ...changed, notes };
  };
  return {
    title: 'Add a rule',
    verb: 'Allow',
    fields: [
      { name: 'from', label: 'From', hint: 'such as service=web, any, outside or 192.0.2.0/24' },
      { name: 'to', label: 'To', hint: 'such as service=db or domain=api.example.com' },
      { name: 'ports', label: 'Ports', hint: 'such as 5432, 53/udp, icmp or any' },
    ].map((field) => ({ ...field, initial: withShortProjects(initial[field.name] ?? '') })),
    preview: () => <p>Adds a rule to the policy of {network}.</p>,
    dryRun: async (values) =>
      Object.values(values).includes('') ? (
        <p>Fill in all three fields.</p>
      ) : (
        <Effects {...await send(values, true)} />
      ),
    progress: waiting,
    run: async (values, key) => confirmation(await send(values, undefined, key)),
  };
}

export function deleteRule(client: GatewayClient, network: string, name: string): Action {
  const values = { network, names: name };
  /** That of the rules which the operator has seen. */
  let revision = 0;
  return {
    title: `Delete rule ${name}?`,
    verb: 'Delete',
    preview: () => null,
    dryRun: async () => {
      const changed = await client.delete(`${route}/rules`, { ...values, dryRun: true });
      revision = changed.revision;
      return <Effects {...changed} rule={changed.removed[0]} />;
    },
    progress: waiting,
    run: async () =>
      confirmation(await client.unlessChanged(revision).delete(`${route}/rules`, values)),
  };
}

/** `policy` must be older than the suggestion. If the rules have changed since, nothing is stored. */
export function takeSuggestion(
  client: GatewayClient,
  { network, revision }: Policy,
  suggestion: ReplyOf<typeof suggestPolicyContract>,
): Action {
  const { rules, added, leftOut = [] } = suggestion;
  const send = (values: Values, dryRun?: true, key?: string) => {
    const chosen = rules.filter(({ name }) => values[name] !== '');
    return client.unlessChanged(revision).post(route, { rules: chosen }, { network, dryRun }, key);
  };
  const advice =
    'These rules allow all that the audit has seen, also what an intruder did. Clear those that you do not want.';
  return {
    title: 'Take the suggested rules?',
    verb: 'Add the rules',
    fields: rules
      .filter(({ name }) => added.includes(name))
      .map((rule) => ({
        name: rule.name,
        label: withShortProjects(ruleLine(rule)),
        isFlag: true,
        initial: 'yes',
      })),
    preview: () => (
      <>
        <p>{added.length === 0 ? 'The audit has seen nothing that needs a new rule.' : advice}</p>
        <Warnings texts={[...new Set(leftOut.map(({ detail }) => detail))]} />
      </>
    ),
    dryRun: async (values) => <Effects {...await send(values, true)} />,
    progress: waiting,
    run: async (values, key) => confirmation(await send(values, undefined, key)),
  };
}

export function countAllFlows(client: GatewayClient, network: string): Action {
  return {
    title: `Count all flows of ${network}?`,
    verb: 'Count all flows',
    preview: () => (
      <p>The hosts then count allowed connections too, which slows new ones a little.</p>
    ),
    progress: waiting,
    run: () => client.patch('/v1/networks/{network}', { flows: true }, { network }).then(noResult),
  };
}

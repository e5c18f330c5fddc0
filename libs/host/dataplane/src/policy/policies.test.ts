// The objects for policies. test/kernel/policy/policy.test.ts shows what a real kernel does with
// them.

import { describe, expect, it } from '@jest/globals';
import { keyOf, nftScript, isFirewall, type Change } from '@skein/kernel';
import { parseRule, type SharedRule } from '@skein/share';
import { a, b, endpoint, settings, share, web } from '../../test';
import { DesiredState } from '../desired-state';
import { hash32 } from '../names';
import type { OverlayShare } from '../share';

const netns = 'sk-100';
const deny = { ...web, policy: 'deny' } as const;

function rule(from: string, to: string, ...ports: string[]): SharedRule {
  const name = `${from} ${to}`;
  const parsed = parseRule({ from, to, ...(ports.length > 0 && { ports }) });
  return { ...parsed, name, id: `web/${name}`, networkId: 'web' };
}

function programmed(state: DesiredState) {
  const narrowed = state.policies.settle();
  const byNetns = state.kernel.takeChanges();
  for (const name of byNetns.keys()) state.kernel.settle(name, []);
  return { narrowed, changes: [...byNetns.values()].flat() };
}

function give(state: DesiredState, changed: Partial<OverlayShare>) {
  state.setShare({ ...share, ...changed });
  state.policies.setRules(changed.rules);
  return programmed(state);
}

function stateOf(changed: Partial<OverlayShare>): DesiredState {
  const state = new DesiredState(settings);
  give(state, changed);
  return state;
}

const textsOf = (changes: readonly Change[]): string[] =>
  changes.map(({ action, object }) => `${action} ${keyOf(object)}`);
const selected = [a, b].map((each) => ({ ...each, selectors: ['service=web'] }));
const rules = [rule('web', 'web', '80'), rule('outside=10.9.0.0/16', 'web')];

describe('a network with the policy allow and no flows', () => {
  const allowing = { networks: [{ ...web, policy: 'allow', flows: false } as const] };

  it('has no object of a policy, and keeps bridged frames out of the firewall', () => {
    const { kernel } = stateOf({ ...allowing, endpoints: selected, rules });
    expect(kernel.wantedIn(netns)).toEqual(stateOf({}).kernel.wantedIn(netns));
    const objects = [...kernel.wantedIn(netns).values()];
    expect(JSON.stringify(objects)).not.toMatch(/skein-policy|conntrack|\bct /);
    expect(objects.flatMap((each) => (each.kind === 'sysctl' ? each.value : []))).toEqual([
      '0',
      '0',
      '0',
    ]);
  });

  it('keeps nothing of an earlier policy', () => {
    const state = stateOf({ networks: [{ ...deny, flows: true }], endpoints: selected, rules });
    give(state, allowing);
    expect(state.kernel.wantedIn(netns)).toEqual(stateOf({}).kernel.wantedIn(netns));
  });
});

it('puts the guard against unchecked frames after the bridge calls the firewall', () => {
  const texts = textsOf(give(stateOf({}), { networks: [deny] }).changes);
  const order = [
    'chain inet skein-policy sk-check',
    'sysctl net/bridge/bridge-nf-call-iptables',
    'chain bridge skein-policy forward',
  ];
  const wanted = order.map((key) => `put ${key}`);
  expect(texts.filter((text) => wanted.includes(text))).toEqual(wanted);
});

it('changes the same objects among 10,000 endpoints and 1,000 rules as among ten', () => {
  const changesAmong = (count: number) => {
    const endpoints = Array.from({ length: 10 * count }, (_, at) =>
      endpoint(at + 10, 'h2', { selectors: [`service=s${at % count}`] }),
    );
    const many = Array.from({ length: count }, (_, at) =>
      rule(`s${at}`, `s${(at + 1) % count}`, '80'),
    );
    const state = stateOf({ networks: [deny], endpoints, rules: many });
    const chains = [...state.kernel.wantedIn(netns).values()].filter(
      ({ kind }) => kind === 'chain',
    );
    state.changeEndpoints([
      { before: undefined, after: endpoint(9, 'h2', { selectors: ['service=s0'] }) },
    ]);
    state.policies.changeRules([{ before: undefined, after: rule('any', 's0', '8000-8016') }]);
    return { chains, changes: textsOf(programmed(state).changes) };
  };
  const few = changesAmong(1);
  expect(few.changes).toHaveLength(9);
  expect(changesAmong(1_000)).toEqual(few);
});

it('asks for open connections only after changes that may forbid one', () => {
  const state = stateOf({ endpoints: selected });
  const steps: Partial<OverlayShare>[] = [
    { endpoints: selected, rules: rules.slice(1) },
    { endpoints: [...selected, endpoint(7, 'h2')], rules },
    { endpoints: selected, rules },
    { endpoints: [a, b], rules },
    { endpoints: [a, b], rules: [] },
  ];
  const narrowed = steps.map((step) => give(state, { networks: [deny], ...step }).narrowed);
  expect(narrowed).toEqual([[netns], [], [], [netns], [netns]]);
});

it('gives selectors with the same hash different numbers, and writes no text of them', () => {
  const byHash = new Map<number, string>();
  let twins: string[] = [];
  for (let at = 0; twins.length === 0; at += 1) {
    const key = `label:x="${at}; }"`;
    const twin = byHash.get(hash32(key) >>> 1);
    if (twin !== undefined) twins = [twin, key];
    byHash.set(hash32(key) >>> 1, key);
  }
  const { changes } = give(new DesiredState(settings), {
    networks: [deny],
    rules: twins.map((key) => rule(key, 'any')),
  });
  expect(
    textsOf(changes).filter((text) => text.includes('element inet skein-policy sk-pairs')),
  ).toHaveLength(2);
  expect(nftScript(changes.filter(({ object }) => isFirewall(object))).join()).not.toContain(
    'label',
  );
});

it('walks the longest list of selectors to its end', () => {
  const selectors = Array.from({ length: 41 }, (_, at) => `label:k${at}`);
  const { kernel } = stateOf({ networks: [deny], endpoints: [a, { ...b, selectors }] });
  const list = kernel.wantedIn(netns).get('chain inet skein-policy sk-client-clients-ipv4-list');
  const jumps = list?.kind === 'chain' ? list.rules.filter((text) => text.includes('jump')) : [];
  expect(jumps.length).toBeGreaterThan(selectors.length);
});

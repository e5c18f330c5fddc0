import { describe, expect, it } from '@jest/globals';
import type { Share } from '@skein/contracts';
import { digestOf } from '@skein/share';
import { ShareIntake, type Push } from '../share/share-intake';
import { losesRules } from './lost-rules';

const take = (intake: ShareIntake, push: Push): boolean =>
  intake.take(push, () => !losesRules(push, intake));

describe('a protected network', () => {
  const network = { id: 'n', name: 'n', vni: 7, mtu: 1_450, internal: false, subnets: [] };
  const endpoint = { id: 'a', networkId: 'n', host: 'h1', name: 'a', aliases: [], mac: '' };
  const open = { hosts: [], networks: [network], endpoints: [{ ...endpoint, addresses: [] }] };
  const denying: Share = { ...open, networks: [{ ...network, policy: 'deny' }] };
  const push = (share: Share, revision: number, mark: object = {}) =>
    ({ kind: 'snapshot', revision, digest: digestOf(share), share, ...mark }) as const;

  it('is opened only by a registry that knows policies', () => {
    const intake = new ShareIntake();
    take(intake, push(denying, 5, { knowsPolicies: true }));
    expect(take(intake, push(open, 6))).toBe(false);
    expect(take(intake, push({ ...open, networks: [] }, 6))).toBe(false);
    expect(intake.share).toEqual(denying);
    expect(take(intake, push(open, 6, { knowsPolicies: true }))).toBe(true);
  });

  it('loses its egress routes only to a registry that knows them', () => {
    const intake = new ShareIntake();
    const egressRoutes = { '0.0.0.0/0': { hosts: ['h2'] } };
    const marks = { knowsPolicies: true, knowsEgress: true };
    take(intake, push({ ...open, networks: [{ ...network, egressRoutes }] }, 5, marks));
    expect(take(intake, push(open, 6, { knowsPolicies: true }))).toBe(false);
    expect(take(intake, push(open, 6, marks))).toBe(true);
  });

  it('is not removed by an earlier registry after a restart of the agent', () => {
    expect(take(new ShareIntake(), push({ ...open, networks: [] }, 6))).toBe(false);
  });
});

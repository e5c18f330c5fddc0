import { beforeAll, expect, it } from '@jest/globals';
import { describeWherePossible } from '../../support/where-possible';
import { runScenario, lackingNamespaces } from '../support/run-scenario';

type Observations = Readonly<
  Record<'whileBound' | 'answers' | 'taken' | 'refused' | 'afterRefusal' | 'noNamespace', string>
> & { readonly isBack: boolean };

describeWherePossible(await lackingNamespaces(), 'sockets in another network namespace', () => {
  let observed: Observations;

  beforeAll(async () => {
    observed = await runScenario<Observations>('netlink/sockets-scenario', []);
  });

  it('serve UDP and TCP there, for both versions of IP', () => {
    expect(observed.whileBound).toBe('4');
    expect(observed.answers).toBe('echo hello');
  });

  it('fail with the reason if the address is in use', () => {
    expect(observed.taken).toBe('bind 192.0.2.1: EADDRINUSE');
  });

  it('are all closed if one of them can’t be opened, so that the next attempt can succeed', () => {
    expect(observed.refused).toBe('bind 192.0.2.9: EADDRNOTAVAIL');
    expect(observed.afterRefusal).toBe('0');
  });

  it('leave the agent in its own namespace, even after an error', () => {
    expect(observed.noNamespace).toMatch(/ENOENT/);
    expect(observed.isBack).toBe(true);
  });
});

// The first two hosts of `skein verify firewalls`: who reaches what, beside Docker's bridge.

import { expect, it } from '@jest/globals';
import { lackingForHosts, runFirewalls } from '@skein/application';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

const { signal } = new AbortController();
const lacking =
  (await lackingForHosts(['wg-quick'], signal)).map((need) => `needs ${need}`).join(', ') || null;
const ignore = (): void => undefined;

describeWherePossible(lacking, 'a booted host with Docker and Podman', () => {
  it('has no connection open that is closed with bridges, and explain names each cause', async () => {
    const only = ['plain', 'accept'];
    const { hosts } = await runFirewalls({ home, only, signal, step: ignore, detail: ignore });
    const results = hosts.map(({ checks }) =>
      checks.map(({ name, passed, text }) => (passed ? name : `${name}: ${text}`)),
    );
    expect(results).toEqual(
      only.map((host) => [
        'bridges',
        'install',
        'table',
        'explain',
        'outside',
        ...(host === 'plain' ? ['side-doors'] : []),
        'egress',
        'manual',
        'device',
        'own-ports',
      ]),
    );
  });
});

// The ways past a network's policy, as `doctor` and the switch to `deny` tell them.

import { SkeinError } from '@skein/errors';
import { printableLine } from '@skein/machine';
import { listed } from './texts';
import type { Api } from '../client/api';

/** Never rejects: a failed request is a warning too, since ways may then be missing. */
export async function wayOutWarnings(api: Api, network: string): Promise<string[]> {
  try {
    const { ways, silent, olderHosts } = await api.get('/v1/networks/{network}/policy/ways-out', {
      network,
    });
    const older = `An older release runs on ${listed(olderHosts)}. There, containers with -p get past the rules, and domain rules allow nothing: upgrade Skein`;
    return [
      ...ways.map(({ detail }) => printableLine(detail)),
      ...(olderHosts.length > 0 ? [older] : []),
      ...(silent.length > 0
        ? [`Some containers on ${listed(silent)} were not checked for ways past the rules`]
        : []),
    ];
  } catch (thrown) {
    return [
      `The containers were not checked for ways past the rules: ${SkeinError.from(thrown).message}`,
    ];
  }
}

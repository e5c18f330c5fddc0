// The time of a lookup whose answer has an address that the container has never got before.

import type { Place, Stack } from '@skein/harness';
import { latencySample } from '../dataplane/transfer';
import type { Sample } from '../figure';

export const freshName = 'fresh.allowed.test';
const lookupProgram = `
  import { Resolver } from 'node:dns/promises';
  const resolver = new Resolver();
  resolver.setServers([process.argv[1]]);
  const times = [];
  while (times.length < 100) {
    const startMs = performance.now();
    await resolver.resolve4(times.length + '.${freshName}');
    times.push(performance.now() - startMs);
  }
  console.log(JSON.stringify(times));`;

export async function lookups({ places }: Stack, client: Place, resolver: string): Promise<Sample> {
  const argv = [process.execPath, '--input-type=module', '-e', lookupProgram, resolver];
  return latencySample(JSON.parse(await places.run(client, argv)) as number[]);
}

// The time of a lookup whose answer has an address that the container has never got before.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Place, Stack } from '@skein/harness';
import { latencySample, listening } from '../dataplane/transfer';
import type { Sample } from '../figure';

export const freshName = 'fresh.allowed.test';
/** The address of the bridge between the hosts. */
const nameServer = '192.0.2.254';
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

/** Gives the cluster's hosts a name server, which ends with the cluster. */
export async function startNameServer(stack: Stack): Promise<void> {
  const { places, dataDir, options } = stack;
  const server = [
    process.execPath,
    join(options.home, 'lab/application/web-sites.mjs'),
    nameServer,
  ];
  await listening(places.start({ at: 'world' }, server).stdout);
  const file = join(dataDir, 'resolv.conf');
  writeFileSync(file, `nameserver ${nameServer}\n`);
  await stack.output(['mount', '--bind', file, '/etc/resolv.conf']);
}

export async function lookups({ places }: Stack, client: Place, resolver: string): Promise<Sample> {
  const argv = [process.execPath, '--input-type=module', '-e', lookupProgram, resolver];
  return latencySample(JSON.parse(await places.run(client, argv)) as number[]);
}

// Messages of `up` and `status` if other commands use another cluster than a local one.

import { SkeinError } from '@skein/errors';
import type { LocalCluster } from '@skein/local-cluster';
import { findGateway } from '../client/address';

/** Undefined if commands in this folder use the cluster at `url`. */
export function targetNote({ url, token }: LocalCluster): string | undefined {
  const here = `to use the new cluster, set SKEIN_URL=${url} and SKEIN_TOKEN=${token}`;
  try {
    const target = findGateway(process.env, process.cwd());
    if (target.url === url) return undefined;
    return `commands in this folder use another cluster, ${target.url} (${target.source}); ${here}`;
  } catch (thrown) {
    return `commands in this folder will fail: ${SkeinError.from(thrown).message}; ${here}`;
  }
}

/** `skein` is the command that starts this copy of Skein, such as `./skein`. */
export function noClusterNote(skein: string): string {
  const { url, source } = findGateway(process.env, process.cwd());
  if (source === 'default' && skein === 'skein')
    return `this machine is in no cluster: create one with 'skein init', or join one with 'skein join TOKEN'. To try Skein without changing the machine, run 'skein up'`;
  if (source === 'default' || source.endsWith('client.json'))
    return `no local cluster is running; start one with ${skein} up`;
  return `commands use the cluster at ${url} (${source}); see its state with ${skein} top --once, or ${skein} doctor`;
}

// Messages of `up` and `status` that tell how to reach a local cluster.

import type { LocalCluster } from '@skein/local-cluster';
import { findGateway } from '../client/address';
import { otherTarget } from '../client/other-target';

/** The lines to type before commands for this cluster. None if commands here use it anyway. */
export function targetLines({ url, token }: Pick<LocalCluster, 'url' | 'token'>): string[] {
  const other = otherTarget((target) => target.url === url);
  return other ? [`# ${other}`, `export SKEIN_URL=${url} SKEIN_TOKEN=${token}`] : [];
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

/** The token is in the fragment, which browsers do not send, so it does not appear in logs. */
export function pageLink({ url, token }: Pick<LocalCluster, 'url' | 'token'>): string {
  return `${url}/#token=${encodeURIComponent(token)}`;
}

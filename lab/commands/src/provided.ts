// Finds programs that only some commands need: on PATH, or unpacked from Debian's package, now if necessary. Installs nothing on the
// machine.

import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { EtcdPrograms } from '@skein/bench';
import { SkeinError } from '@skein/errors';

/** Returns the path of the program. Throws `unavailable` with instructions. */
export async function provided(name: string, home: string): Promise<string> {
  const script = join(home, 'tools', 'setup', 'provide.mjs');
  try {
    const { stdout } = await promisify(execFile)(process.execPath, [script, name]);
    return stdout.trim();
  } catch (thrown) {
    const { stderr } = thrown as { stderr?: string };
    throw new SkeinError('unavailable', stderr?.trim() ?? String(thrown), { cause: thrown });
  }
}

/** The newest etcd that Debian has, and a load that uses its own client. */
export async function etcdAtItsBest(home: string): Promise<EtcdPrograms> {
  return { server: await provided('etcd-3.5', home), load: await provided('etcd-load', home) };
}

/** A PATH on which a cluster finds etcd, even if it was only unpacked for this. */
export async function pathWithEtcd(path: string, home: string): Promise<string> {
  return `${path}:${dirname(await provided('etcd', home))}`;
}

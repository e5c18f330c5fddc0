// Prepares the Podman of a rootless user. Root runs nothing with the user's settings, and writes
// nothing into the user's folders: it asks the API that systemd runs as that user.

import { dirname } from 'node:path';
import { Readable } from 'node:stream';
import { SkeinError } from '@skein/errors';
import { systemctl } from '@skein/install';
import { podmanSocketOf, printableLine } from '@skein/machine';
import type { Admission } from '@skein/share';
import * as z from 'zod';
import { askEngine, refusalOf } from '../client/engine';
import { hasProgram, outputOf } from '../machine/programs';
import { installPlugin, netavarkFolder } from '../setup/runtimes';

const api = '/v4.0.0/libpod';
const infoSchema = z.object({
  host: z.object({ networkBackend: z.string() }),
  version: z.object({ Version: z.string() }),
});
const networkSchema = z.object({ driver: z.string() });
const socketUnitOf = (uid: number): string => `skein-podman@${uid}.socket`;
const serviceUnitOf = (uid: number): string => `skein-podman@${uid}.service`;
const needsPodman = 'Rootless containers need Podman 5 or later with netavark';

/**
 * Creates the networks in the user's Podman, which asks the agent. So this also tries the
 * permission.
 */
export async function openPodman({ user, uid }: Admission, networks: readonly string[]) {
  const refusal = (reason: string): SkeinError =>
    new SkeinError('host_check_failed', printableLine(reason).slice(0, 500), {
      hint: 'Nothing has changed. Mend that, and run the command again.',
    });
  if (!(await hasProgram('podman')))
    throw refusal(
      `${needsPodman}, and this machine has no Podman. Rootless Docker cannot use Skein`,
    );
  installPlugin([netavarkFolder]);
  const mayEnter = (folder: string) =>
    outputOf('runuser', '-u', user, '--', 'test', '-x', folder).then((said) => said !== undefined);
  for (const folder of [dirname(netavarkFolder), netavarkFolder]) {
    if (await mayEnter(folder)) continue;
    throw refusal(
      `${user} cannot reach Skein's plugin in ${folder}. Allow it: chmod o+x ${folder}`,
    );
  }
  await systemctl('enable', '--now', socketUnitOf(uid));
  const session = `user@${uid}.service`;
  const hasSession = (await outputOf('systemctl', 'is-active', session)) !== undefined;
  if (!hasSession) await systemctl('start', session);
  try {
    const ask = (route: string, body?: object) =>
      askEngine(podmanSocketOf(uid), body ? 'POST' : 'GET', `${api}/${route}`, {
        ...(body && { archive: Readable.from(JSON.stringify(body)) }),
      });
    const answer = await ask('info').catch(() => undefined);
    const { host, version } = infoSchema.safeParse(answer?.body).data ?? {};
    if (host === undefined || version === undefined)
      throw refusal(
        `Podman does not work for ${user}. Run \`podman info\` as that user to see why`,
      );
    if (host.networkBackend !== 'netavark' || Number.parseInt(version.Version, 10) < 5)
      throw refusal(
        `${needsPodman}, but ${user} has ${version.Version} with ${host.networkBackend}`,
      );
    for (const name of networks) {
      const { driver } =
        networkSchema.safeParse((await ask(`networks/${name}/json`)).body).data ?? {};
      if (driver === 'skein') continue;
      if (driver !== undefined)
        throw refusal(`The Podman of ${user} has another network named ${name}: remove that first`);
      const created = await ask('networks/create', { name, driver: 'skein' });
      if (created.status >= 400) throw refusal(`Cannot add network ${name}: ${refusalOf(created)}`);
    }
  } finally {
    const isLoggedIn = (await outputOf('loginctl', 'show-user', String(uid))) !== undefined;
    if (!hasSession && !isLoggedIn) await systemctl('stop', serviceUnitOf(uid), session);
  }
}

/** The user's Podman keeps its networks, which no longer work. */
export async function closePodman(uid: number): Promise<void> {
  await systemctl('disable', '--now', socketUnitOf(uid));
  // systemd does not open the socket again while its service runs.
  await systemctl('stop', serviceUnitOf(uid));
}

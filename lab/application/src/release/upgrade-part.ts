// apt takes a cluster of three managers from the previous release to this one and back, while the example application gets requests.

import { copyFileSync, mkdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { untilAgentWorks } from '../agent-steps';
import { demand, demandEqual, soon } from '../checks';
import { execute, succeeded } from '../execute';
import { hostIds, type HostId } from '../hosts';
import { promote } from '../member-steps';
import { runSteps } from '../run';
import type { Operator, Step } from '../step';
import { system, type RunOptions } from '../systems';
import type { Part } from './part';
import { demandHosts, downloadUrl, forgetMirrors, serve } from './repository';

/** The last build that was called 0.1.0. It does not run on Debian 13. */
const previous = { commit: '5db8bd9', version: '0.1.0', distribution: 'debian-12' } as const;
const buildTimeoutMs = 1_800_000;

async function previousPackage({ home, signal }: RunOptions): Promise<string> {
  const command = [join(home, 'lab/application/previous-release.sh'), 'package', previous.commit];
  return succeeded(await execute(command, { signal, timeoutMs: buildTimeoutMs }));
}

/** A maintainer keeps the earlier packages in the release's folder. */
export async function addPreviousPackage(folder: string, options: RunOptions): Promise<void> {
  options.step(`prepare the package of ${previous.version}; the first time takes some minutes`);
  const file = await previousPackage(options);
  mkdirSync(folder, { recursive: true });
  copyFileSync(file, join(folder, basename(file)));
}

/** Waits as the runbook says. */
async function apt(operator: Operator, host: HostId, args: string): Promise<void> {
  await operator.hosts.on(host, `apt-get -qy ${args}`);
  await untilAgentWorks(operator, host);
  await operator.untilHealthy();
  await soon(() => operator.hosts.on(host, "skein cluster status | grep 'tolerates 1 more'"));
}

export const upgradePart: Part = {
  name: 'upgrade',
  programs: [],
  run: async (repository, options) => {
    const { distribution } = previous;
    const hostSystem = await system('host', distribution, options);
    const up: Step = {
      name: 'apt-upgrade',
      title: `apt upgrade from ${previous.version} to ${repository.version}, one host after the other`,
      prepare: async ({ hosts }) => {
        await serve(hosts, repository, hostSystem);
        for (const host of hostIds) await forgetMirrors(hosts, host);
        await hosts.onAll(
          `busybox wget -qO /usr/share/keyrings/skein.gpg ${downloadUrl}/skein.gpg
           echo 'deb [signed-by=/usr/share/keyrings/skein.gpg] ${downloadUrl} /' >/etc/apt/sources.list.d/skein.list
           apt-get -q update`,
        );
      },
      run: async (operator) => {
        const before = await operator.hostStates();
        for (const host of ['h1', 'h2'] as const) await apt(operator, host, 'upgrade');
        const warning = await untilDoctorNamesLastHost(operator);
        await apt(operator, 'h3', 'upgrade');
        demandEqual('the state of the hosts', await operator.hostStates(), before);
        const listed = await soon(() => demandHosts(operator.hosts, hostIds, repository.version));
        return ['no host went down', warning, listed];
      },
    };
    const back: Step = {
      name: 'apt-back',
      title: `go back to ${previous.version}`,
      run: async (operator) => {
        const before = await operator.hostStates();
        for (const host of hostIds.toReversed())
          await apt(operator, host, `install --allow-downgrades skein=${previous.version}`);
        demandEqual('the state of the hosts', await operator.hostStates(), before);
        await operator.hosts.onAll(`skein --version | grep '^${previous.version} '`);
        return ['no host went down'];
      },
    };
    const variant = { distribution, swarm: false, adopt: false, sites: false };
    const debianPackage = await previousPackage(options);
    const run = { ...options, only: undefined, variant, debianPackage };
    const [installed, ...others] = (await runSteps([promote, up, back], run)).steps;
    const title = `install ${previous.version} and the application`;
    return installed === undefined ? [] : [{ ...installed, name: 'previous', title }, ...others];
  },
};

/** Only a registry of this release records versions, so that of the last host makes way for one. */
async function untilDoctorNamesLastHost(operator: Operator): Promise<string> {
  await operator.hosts.on('h3', 'systemctl restart skein@registry');
  return soon(async () => {
    const report = await operator.skein('doctor');
    const line = report
      .split('\n')
      .find((each) => each.includes(`h3 still runs ${previous.version}`));
    demand(line !== undefined, `doctor does not name h3: ${report}`);
    return `doctor: ${line}`;
  });
}

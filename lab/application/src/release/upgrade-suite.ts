// apt takes a cluster of three managers from the last release to this one, while the example
// application gets requests.

import { copyFileSync, mkdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { untilAgentWorks } from '../agent-steps';
import { demand, demandEqual, soon } from '../checks';
import { earlierRelease, lastRelease } from '../earlier-releases';
import { hostIds, type HostId } from '../hosts';
import { promote } from '../member-steps';
import { runSteps } from '../run';
import type { Operator, Step } from '../step';
import { system, type Distribution } from '../systems';
import type { Suite } from './suite';
import { demandHosts, downloadUrl, forgetMirrors, serve } from './repository';

/** Waits as the runbook says. */
async function apt(operator: Operator, host: HostId, args: string): Promise<void> {
  await operator.hosts.on(host, `apt-get -qy ${args}`);
  await untilAgentWorks(operator, host);
  await operator.untilHealthy();
  await soon(() => operator.hosts.on(host, "skein cluster status | grep 'tolerates 1 more'"));
}

const release = lastRelease;
const distribution: Distribution = 'debian-13';

export const upgradeSuite: Suite = {
  name: 'upgrade',
  programs: [],
  // A maintainer keeps the earlier packages in the release's folder.
  addPackages: async (folder, options) => {
    options.step(`prepare the package of ${release}; the first time takes some minutes`);
    const file = await earlierRelease('package', release, options);
    mkdirSync(folder, { recursive: true });
    copyFileSync(file, join(folder, basename(file)));
  },
  run: async (repository, options) => {
    const debianPackage = await earlierRelease('package', release, options);
    const hostSystem = await system('host', distribution, options);
    const up: Step = {
      name: 'apt-upgrade',
      title: `apt upgrade from ${release} to ${repository.version}, one host after the other`,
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
    const variant = { distribution, swarm: false, adopt: false, sites: false };
    const run = { ...options, only: undefined, variant, debianPackage };
    const [installed, ...others] = (await runSteps([promote, up], run)).steps;
    const title = `install ${release} and the application`;
    return installed === undefined ? [] : [{ ...installed, name: 'previous', title }, ...others];
  },
};

function untilDoctorNamesLastHost(operator: Operator): Promise<string> {
  return soon(async () => {
    const report = await operator.skein('doctor');
    const line = report.split('\n').find((printed) => printed.includes(`h3 still runs ${release}`));
    demand(line !== undefined, `doctor does not name h3: ${report}`);
    return `doctor: ${line}`;
  });
}

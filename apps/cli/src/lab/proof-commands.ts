// Commands that verify a clone and release it: its promises on real processes, whether its tests detect broken rules, and its packages.

import { homeFolder } from '@skein/machine';
import { Argument, Option } from 'commander';
import type { ReleaseFlags, Verifiable, VerifyOptions } from '@skein/commands';
import { commaList, count } from '../framework/command-options';
import { loadLab } from './load-lab';
import type { SkeinCommand } from '../framework/skein-command';

export function registerProofCommands(program: SkeinCommand): void {
  program
    .command('release <folder>')
    .description('make the packages, the apt repository and install.sh of this commit')
    .option('--key <name>', 'sign with this key of gpg; without it, there is no apt repository')
    .option(
      '--url <address>',
      'where the folder will be served; without it, there is no install.sh',
    )
    .option('--arch <types>', 'only some of amd64,arm64', commaList)
    .option('--only <kinds>', 'only some of deb,archive,image,npm', commaList)
    .option('--quick', 'for tests: use the existing build, and compress less')
    .outputOptions()
    .examples(
      'skein release out --key releases@example.org --url https://example.org/skein',
      'skein release out --only deb --arch amd64',
    )
    .action(async (folder: string, flags: ReleaseFlags) => {
      const { release } = await (await loadLab('release')).release();
      await release(homeFolder(), folder, flags);
    });
  program
    .command('sabotage')
    .description('break one safety rule at a time in a copy, and check that the tests detect it')
    .option('--only <names>', 'only these sabotages or lists, separated by commas', commaList)
    .outputOptions()
    .examples('skein sabotage', 'skein sabotage --only leases,raft-two-votes')
    .action(async ({ json = false, only }: { json?: boolean; only?: string[] }) => {
      const { sabotage } = await (await loadLab('sabotage')).sabotage();
      await sabotage({ home: homeFolder(), path: process.env['PATH'] ?? '', json, only });
    });
  program
    .command('verify')
    .addArgument(
      new Argument('<what>', 'what to verify').choices([
        'all',
        'consensus',
        'system',
        'encryption',
        'gateway',
        'policy',
        'etcd-api',
        'application',
        'changes',
        'clusters',
        'kernels',
        'underlays',
        'firewalls',
        'advice',
        'fresh',
        'release',
      ]),
    )
    .description('verify the promises on real processes, disks and kernels while faults occur')
    .option(
      '--seconds <n>',
      'duration; default 120 for consensus and encryption, 600 for system, 60 for gateway and policy',
      count,
    )
    .option(
      '--only <proofs>',
      'all: some of its trials, or `more` for those that it leaves out; consensus: some of faults,old-leader,disks,damage,members,growth,encryption; application: some of its steps; changes: some of docker-options,podman-options,nomad,docker,podman; clusters: some of patroni,redis,redis-by-address,rabbitmq,galera,alertmanager, or SYSTEM/VARIANT; kernels: some of its checks; underlays: some of wireguard,gateway,jumbo,shrinking,ipv6,distant; firewalls: some of plain,accept,ufw,firewalld,ufw-docker,docker-user,saved-nftables,saved-iptables; advice: some of trying,joining,copies,managers,secrets,backups,by-hand,nat,swarm; fresh: demo, test, test-all, or machines such as debian-13/user; release: some of install,examples,upgrade,arm64',
      commaList,
    )
    .option('--skip <trials>', 'all: leave these trials out', commaList)
    .option('--again', 'all: also run the trials that have passed with the same programs')
    .option(
      '--seed <n>',
      'system, encryption: the order of faults and attaches; gateway, etcd-api: the requests; policy: the rules and changes; changes: the first sequence',
      count,
    )
    .option('--seeds <n>', 'changes: number of sequences; default 20, or 1 with --seed', count)
    .option('--steps <n>', 'changes: length of each sequence; default 30', count)
    .option(
      '--requests <n>',
      'etcd-api: number of random requests to compare with an etcd; default 10000',
      count,
    )
    .choiceOption('--store <store>', "system: run on this store instead of Skein's managers", [
      'etcd',
    ])
    .option(
      '--package <file>',
      'application, changes, clusters, kernels, underlays, firewalls, advice: install this Debian package; default: one of this clone',
    )
    .option('--links', 'system: cut single links and close single ports of booted hosts')
    .option('--separate', 'application: with a process for each service of a manager')
    .option('--swarm', 'application: on hosts that are already a Docker Swarm')
    .addOption(
      new Option(
        '--adopt',
        'application: set up with `authority create`, then adopt the cluster',
      ).conflicts('swarm'),
    )
    .addOption(
      new Option('--sites', 'application: across three sites, two of them behind NAT').conflicts([
        'swarm',
        'adopt',
      ]),
    )
    .choiceOption('--distribution <name>', 'application: of the hosts; default debian-13', [
      'debian-11',
      'debian-12',
      'debian-13',
      'debian-testing',
    ])
    .option('--kernel <versions>', 'kernels: some of 5.10,6.1,6.12', commaList)
    .outputOptions()
    .examples(
      'skein verify all --skip application,clusters',
      'skein verify consensus --only faults --seconds 600',
      'skein verify system --seconds 60 --seed 7',
      'skein verify system --store etcd',
      'skein verify gateway --seconds 30 --seed 7',
      'skein verify etcd-api --requests 2000',
      'skein verify application --only restore,power-cut',
      'skein verify application --distribution debian-11',
      'skein verify changes --only podman --seed 7',
      'skein verify clusters --only redis,patroni/deny',
      'skein verify kernels --kernel 5.10 --only encrypted,reboot',
      'skein verify underlays --only wireguard',
      'skein verify release --only install,upgrade',
    )
    .action(async (what: Verifiable, options: Omit<VerifyOptions, 'home' | 'path'>) => {
      const { verify } = await (await loadLab('verify')).verify();
      const home = homeFolder();
      await verify(what, { ...options, home, path: process.env['PATH'] ?? '' });
    });
}

// Benchmarks of the store, optionally with a peer for comparison, and of whole clusters.

import { Argument, Option } from 'commander';
import type { BenchFlags } from '@skein/commands';
import { commaList, count, milliseconds, seconds } from '../framework/command-options';
import { loadLab } from './load-lab';
import type { SkeinCommand } from '../framework/skein-command';

const engineReleases: readonly NonNullable<BenchFlags['engine']>[] = ['docker-26', 'docker-28'];

export function registerBenchCommands(program: SkeinCommand): void {
  program
    .command('bench')
    .addArgument(
      new Argument('<what>', 'what to measure').choices([
        'all',
        'installed',
        'footprint',
        'rest',
        'store',
        'addresses',
        'resync',
        'scale',
        'hosts',
        'keys',
        'membership',
        'dataplane',
        'services',
        'policy',
        'discovery',
        'docker',
        'runtimes',
        'kills',
        'configuration',
        'page',
        'compose',
        'homes',
        'devices',
      ]),
    )
    .description('measure the store or a whole cluster, optionally with a peer for comparison')
    .choiceOption('--vs <peer>', 'also measure this peer', ['etcd', 'serf', 'swarm'])
    .choiceOption(
      '--store <store>',
      'addresses: also measure Skein on this external store, for a ratio',
      ['etcd'],
    )
    .addOption(
      new Option(
        '--build <folder>',
        'addresses, store: also measure Skein from this clone, which must be set up, for a ratio',
      ).conflicts(['store', 'vs']),
    )
    .option('--quick', 'make a short run as a check')
    .option('--only <groups>', 'of puts,gets,… or attaches,keyed,batches,…: see below', commaList)
    .option('--rounds <n>', 'rounds of each measurement', count)
    .option('--duration <seconds>', 'duration of each measurement', seconds)
    .option('--kills <n>', 'number of leaders or agents to kill; kills: of each target', count)
    .choiceOption('--preset <timing>', "membership: the agents' gossip", ['lan', 'local'])
    .option('--pause <ms>', 'membership: how long agents are paused', milliseconds)
    .option('--containers <n>', 'docker: number of containers started at once; default 100', count)
    .choiceOption(
      '--engine <release>',
      "all, docker, dataplane: Debian's packages of it, unpacked; the machine's own Docker",
      engineReleases,
    )
    .option('--hosts <n,…>', 'hosts: numbers of simulated hosts; 100,1000')
    .option('--endpoints <n,…>', 'scale: sizes of the network; 1000,10000,50000')
    .option(
      '--keys <n>',
      'number of keys in the store when it is restarted and its memory is measured',
      count,
    )
    .option(
      '--profile <folder>',
      'write CPU profiles of the managers and the client to this folder',
    )
    .option('--from <file>', 'all: show the JSON of an earlier run instead of measuring')
    .option('--write <page>', 'all: replace the table between the markers of this Markdown file')
    .outputOptions()
    .addHelpText(
      'after',
      '\nGroups:\n  all        installed,store,failover,docker,runtimes,tcp,swarm,footprint' +
        '\n  installed  lookups,tcp,http,encrypted,egress,rootless,command,compose,withdrawal,shutdown,boot,crowd' +
        '\n  store      puts,gets,transactions,watches,failover,keys' +
        '\n  addresses  attaches,keyed,batches,detaches,addresses' +
        '\n  dataplane  tcp-1,tcp-big,tcp-8,udp,requests,latency,latency-loaded,encrypted,steps' +
        '\n  docker     warm,cold,lone,start,restart,many, and quiet, which takes a minute per round' +
        '\n  runtimes   docker,podman,containerd' +
        '\n  policy     rules,busy' +
        '\n  kills      none,registry,ipam,leader,follower,nats,gateway,agent' +
        '\n\ndataplane compares pairs of transfers in random order. Client and server each have their own processor.' +
        '\n\nExamples:\n  skein bench all --json > run.json\n  skein bench all --from run.json --write docs/reference/performance.md' +
        '\n  skein bench store --vs etcd\n  skein bench store --quick --only puts,gets --json' +
        '\n  skein bench addresses --quick\n  skein bench addresses --store etcd --only attaches\n  skein bench addresses --only attaches --profile profiles' +
        '\n  skein bench resync\n  skein bench scale --endpoints 1000,10000\n  skein bench membership --vs serf\n  skein bench dataplane --vs swarm' +
        '\n  skein bench docker --vs swarm\n  skein bench docker --vs swarm --engine docker-28\n  skein bench rest --vs swarm\n  skein bench runtimes\n  skein bench services' +
        '\n  skein bench kills --only registry,ipam\n  skein bench configuration',
    )
    .action(async (what: string, options: BenchFlags) => {
      const { bench } = await (await loadLab('bench')).bench();
      await bench(what, options);
    });
  program
    .command('bench-world <ip> <settings>', { hidden: true })
    .action(async (ip: string, settings: string) => {
      const { runWorld } = await (await loadLab('bench')).benchWorld();
      await runWorld(ip, JSON.parse(settings) as Parameters<typeof runWorld>[1]);
    });
}

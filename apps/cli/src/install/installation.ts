// Carries a plan out with the commands that an operator would type. Each step can be repeated.

import { shellCommand } from '@skein/basics';
import type { ClusterStatus, HostView, TestReport } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import {
  backupFolder,
  hostDescriptionSchema,
  ownEntryOf,
  recoveryKeyIn,
  type HostDescription,
} from '@skein/install';
import { NotYet, poll, within } from '../client/poll';
import { quorumMargin } from '../cluster/quorum';
import type { Opening } from '../firewall/openings';
import { portsToOpen } from '../machine/ports';
import type { Steps } from '../output/steps';
import { bringBackup, broughtBackupPath } from './backups';
import { installPackage, type Package } from './packages';
import type { Plan, Restore } from './plan';
import { connectsTo } from './probes';
import type { ManagerPlace } from './reach';
import { script, type Ssh } from '../ssh/ssh';
import { unfinishedPath, type Machine } from './survey';

/** Long enough for the restarts on a slow machine. */
const healthLimitMs = 180_000;
const healthPauseMs = 1_000;

interface Needs {
  readonly steps: Steps;
  readonly version: string;
  readonly sshOf: (machine: Machine) => Ssh;
  readonly packageFor: (machine: Machine) => Promise<Package>;
  /** The recovery key for a restore. */
  readonly typedKey: string | undefined;
}

/** The part of the result of `init` and `join` that both have. */
interface SetUp {
  readonly warnings: readonly string[];
}

/** The installation opens the firewall after `init` or `join`, when the ports are chosen. */
const firewallOptions = ({ hasFirewall }: Machine): string[] =>
  hasFirewall ? ['--no-firewall-check'] : [];

/** Waits for a gateway that restarts. */
export const hostsOf = (manager: Ssh): Promise<HostView[]> =>
  patiently(async () => (await manager.skein<{ hosts: HostView[] }>(['host', 'list'])).hosts);

const patiently = <Result>(look: () => Promise<Result>): Promise<Result> =>
  poll(within(healthLimitMs, healthPauseMs), () => look().catch((error) => new NotYet(error)));

export async function descriptionOn(ssh: Ssh): Promise<HostDescription> {
  return hostDescriptionSchema.parse(JSON.parse(await ssh.run('cat /etc/skein/host.json')));
}

export class Installation {
  readonly #lead: Ssh;

  constructor(
    private readonly plan: Plan,
    private readonly needs: Needs,
  ) {
    this.#lead = needs.sshOf(plan.lead);
  }

  async carryOut(): Promise<void> {
    const { installs, restore, upgrades, init, joins, promotions } = this.plan;
    for (const machine of installs) await this.#install(machine);
    if (restore !== undefined) await this.#restore(restore);
    if (upgrades.length > 0) await this.#upgrade();
    if ((init ?? joins[0] ?? promotions[0]) === undefined) return;
    await this.#lead.run(`mkdir -p /etc/skein; umask 077; touch ${unfinishedPath}`);
    if (init !== undefined) await this.#step('creating the cluster', this.#create(init));
    if (restore === undefined) await this.#offerAddresses();
    const needsHttps = await this.#needsHttps();
    if (needsHttps) await this.#useHttps([this.plan.lead, ...this.plan.otherManagers]);
    for (const machine of joins) await this.#step(`adding ${machine.name}`, this.#join(machine));
    for (const machine of promotions)
      await this.#step(`making ${machine.name} a manager`, this.#promote(machine));
    if (needsHttps || this.plan.lead.host?.uses443) await this.#useHttps(promotions);
  }

  /** Lets the hosts fetch copies of the backup that have the new hosts and the new token. */
  async copyBackup(): Promise<void> {
    const { lead, joins, restore } = this.plan;
    const workers = [...joins, ...(restore?.workers ?? [])];
    if (workers.length === 0) return;
    // After a failure, the next hourly run tries again.
    const runs = [lead, ...workers].map((machine) =>
      this.needs.sshOf(machine).run(script`beside_skein systemctl start skein-upkeep || true`),
    );
    await this.needs.steps.out.progress('copying the backup', Promise.all(runs));
  }

  async test(): Promise<TestReport> {
    const report = this.#lead.run('skein cluster test --json || [ $? = 5 ]');
    return JSON.parse(await this.needs.steps.out.progress('testing the cluster', report));
  }

  /** Returns the key that `init` has made, unless an earlier run has shown it. */
  async unshownRecoveryKey(): Promise<string | undefined> {
    const keys = await this.#lead.run(`[ ! -e ${unfinishedPath} ] || cat ${unfinishedPath}`);
    if (keys === '') return undefined;
    const { id } = await this.#lead.skein<{ id: string }>(['cluster', 'recovery-key']);
    return recoveryKeyIn(keys, id);
  }

  async finish(): Promise<void> {
    await this.#lead.run(`rm -f ${unfinishedPath}`);
  }

  /** The work returns the line for the finished step. */
  #step(what: string, work: Promise<string>): Promise<string> {
    return this.needs.steps.run(what, work, (line) => line);
  }

  async #install(machine: Machine): Promise<void> {
    const { steps, sshOf, packageFor, version } = this.needs;
    const found = await steps.out.progress('building the package', packageFor(machine));
    const { name, host } = machine;
    const done = () =>
      host ? `Upgraded ${name} to ${version}` : `Installed Skein ${version} on ${name}`;
    await steps.run(`installing on ${name}`, installPackage(sshOf(machine), machine, found), done);
  }

  async #upgrade(): Promise<void> {
    const { upgrades } = this.plan;
    // Only a new installation can repair a package that was installed in part.
    const whole = upgrades.filter(({ version }) => version !== undefined);
    for (const machine of upgrades) await this.needs.packageFor(machine);
    if (whole.length === upgrades.length) await this.#untilHealthy(upgrades);
    await this.#step('backing up', this.#backUp());
    for (const machine of upgrades) {
      await this.#install(machine);
      await this.#untilHealthy([machine], this.needs.version);
    }
  }

  /** Keeps the backup of an interrupted upgrade, which is the way back. */
  async #backUp(): Promise<string> {
    const { lead, upgrades } = this.plan;
    const file = `${backupFolder}/before-${this.needs.version}.skein-backup`;
    const hasBegun = upgrades[0] !== lead || lead.version === undefined;
    const backUp = shellCommand`mkdir -p -m 700 ${backupFolder}; skein cluster backup ${file} --json`;
    await this.#lead.run(hasBegun ? shellCommand`[ ! -e ${file} ] || exit 0; ` + backUp : backUp);
    return `The backup from before the upgrade is on ${lead.name}: ${file}`;
  }

  /** Waits until all managers and these hosts are healthy, with the version if one is given. */
  async #untilHealthy(machines: readonly Machine[], version?: string): Promise<void> {
    const look = async (): Promise<void> => {
      const cluster = await this.#lead.skein<ClusterStatus>(['cluster', 'status']);
      const { alive, voters } = quorumMargin(cluster.members, cluster.configuration);
      if (alive < voters) throw new Error(`only ${alive} of ${voters} managers are healthy`);
      const { hosts } = await this.#lead.skein<{ hosts: HostView[] }>(['host', 'list']);
      for (const machine of machines) {
        const host = hosts.find(({ id }) => id === machine.name);
        const { trouble } = await this.needs.sshOf(machine).skein<{ trouble?: string }>(['status']);
        if (trouble !== undefined) throw new Error(`${machine.name} is not up: ${trouble}`);
        if (host?.state !== 'up' || host.version !== (version ?? host.version))
          throw new Error(`the cluster has not heard from the agent of ${machine.name}`);
      }
    };
    const { steps } = this.needs;
    const told = new Set<string>();
    const tell = (thrown: Error): never => {
      if (!told.has(thrown.message)) steps.note(`waiting, because ${thrown.message}`);
      told.add(thrown.message);
      throw thrown;
    };
    const healthy = patiently(() => look().catch(tell));
    await steps.out.progress('checking the health', healthy).catch((thrown: Error) => {
      const hint = "Run 'skein doctor' on a manager. When the cause is gone, run this again.";
      const message = `The upgrade has stopped, because ${thrown.message}`;
      throw new SkeinError('unavailable', message, { hint });
    });
  }

  /** The recovery key is saved on the host, since this process may end before it has shown it. */
  async #create(place: ManagerPlace): Promise<string> {
    await this.#init(place, ['--save-recovery-key', unfinishedPath]);
    return `Created the cluster on ${this.plan.lead.name}`;
  }

  async #restore({ place, backup, lost, workers }: Restore): Promise<void> {
    const { steps, sshOf, typedKey } = this.needs;
    const brought = bringBackup(backup.path, backup.machine && sshOf(backup.machine), this.#lead);
    await steps.out.progress('copying the backup', brought);
    const options = ['--restore', broughtBackupPath, '--recovery-key-file', '-'];
    const done = () => `Restored the cluster on ${this.plan.lead.name}`;
    await steps.run('restoring the cluster', this.#init(place, options, typedKey), done);
    await this.#offerAddresses();
    for (const worker of workers) {
      const back = () => `${worker.name} is back`;
      await steps.run(`bringing back ${worker.name}`, this.#joinWithToken(worker, []), back);
    }
    for (const id of lost) {
      // The cluster removes a host only when it has found that it is down.
      const removed = patiently(() => this.#lead.skein(['host', 'remove', id, '--yes']));
      await steps.run(`removing ${id}`, removed, () => `Removed the lost manager ${id}`);
    }
  }

  async #init(place: ManagerPlace, options: readonly string[], input?: string): Promise<void> {
    const { lead } = this.plan;
    const { address, publicAddress, dnsName } = place;
    const command = [
      ...['init', '--address', address, ...options, ...firewallOptions(lead)],
      ...(publicAddress === undefined ? [] : ['--public-address', publicAddress]),
      ...(dnsName === undefined ? [] : ['--dns-name', dnsName]),
    ];
    const { tokenId, warnings } = await this.#lead.skein<SetUp & { tokenId: string }>(
      command,
      input,
    );
    await this.#lead.skein(['host', 'token', 'revoke', tokenId]);
    await this.#openFirewall(lead, []);
    this.#warn(lead, warnings);
  }

  async #offerAddresses(): Promise<void> {
    const { lead, newAddresses } = this.plan;
    if (newAddresses.length === 0) return;
    const all = [...(lead.host?.otherAddresses ?? []), ...newAddresses];
    const offered = this.#lead.skein(['join', '--other-address', all.join()]);
    const done = () => `Hosts reach ${lead.name} at ${newAddresses.join(', ')} too`;
    await this.needs.steps.run('adding addresses', offered, done);
  }

  /** Only now can it be measured, since the gateway runs and its firewall is open. */
  async #needsHttps(): Promise<boolean> {
    const { behindFirewall } = this.plan;
    if (behindFirewall.length === 0) return false;
    const lead = await descriptionOn(this.#lead);
    const { address, otherAddresses = [] } = ownEntryOf(lead);
    const reached = behindFirewall.map((machine) =>
      connectsTo(this.needs.sshOf(machine), [address, ...otherAddresses], lead.ports.gateway),
    );
    return (await Promise.all(reached)).includes(false);
  }

  async #useHttps(managers: readonly Machine[]): Promise<void> {
    for (const manager of managers) {
      const done = () => `${manager.name} answers on port 443 too, while no program has it`;
      const work = this.needs.sshOf(manager).skein(['join', '--use-443']);
      await this.#step(`opening port 443 of ${manager.name}`, work.then(done));
    }
  }

  async #join(machine: Machine): Promise<string> {
    const { ports } = await descriptionOn(this.#lead);
    // `join` tries these two ports.
    await this.#openFirewall(machine, [`${ports.gossip}/udp`, `${ports.vxlan}/udp`]);
    await this.#joinWithToken(machine, firewallOptions(machine));
    await this.#openFirewall(machine, []);
    return `Added ${machine.name}`;
  }

  async #joinWithToken(machine: Machine, options: readonly string[]): Promise<void> {
    const create = ['host', 'token', 'create', '--ttl', '15m'];
    const { clusterToken } = await this.#lead.skein<{ clusterToken: string }>(create);
    const ssh = this.needs.sshOf(machine);
    const { warnings } = await ssh.skein<SetUp>(['join', '-', ...options], clusterToken);
    this.#warn(machine, warnings);
  }

  async #promote(machine: Machine): Promise<string> {
    const host = await descriptionOn(this.needs.sshOf(machine));
    await this.#openFirewall(machine, portsToOpen(host, true));
    await this.#lead.skein(['host', 'promote', machine.name]);
    return `${machine.name} is a manager`;
  }

  /** Without ports, opens those that the host needs now. */
  async #openFirewall(machine: Machine, ports: readonly string[]): Promise<void> {
    if (!machine.hasFirewall) return;
    const own = machine.addresses.find(({ address }) => address === this.plan.addressOf(machine));
    const command = ['firewall', 'open', ...ports, ...(own ? ['--interface', own.device] : [])];
    const { openings } = await this.needs.sshOf(machine).skein<{ openings: Opening[] }>(command);
    for (const { firewall } of openings.filter(({ isSaved }) => !isSaved))
      this.#warn(machine, [`Save the rules of ${firewall}, or a boot closes Skein's ports again`]);
  }

  #warn({ name }: Machine, warnings: readonly string[]): void {
    const { steps } = this.needs;
    for (const line of warnings.map((warning) => `${name}: ${warning}`))
      if (!steps.warnings.includes(line)) steps.warn(line);
  }
}

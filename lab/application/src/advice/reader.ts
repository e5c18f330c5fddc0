// An operator who reads the messages of commands, and types what they advise.

import { advised } from '@skein/advice';
import { demand, demandEqual, soon } from '../checks';
import { succeeded, type Outcome } from '../execute';
import { joinCommandIn } from '../host-setup';
import type { HostId, Hosts } from '../hosts';

/** Rows by their names. Each builds on those before it, and none runs if the first has failed. */
export type Story = Readonly<Record<string, (reader: Reader) => Promise<void>>>;

export const installPackage = 'dpkg -i /root/skein.deb';

const printedBy = ({ stdout, stderr }: Outcome): string => `${stdout}\n${stderr}`;

export function demandWithout(text: string, printed: string): void {
  demand(!printed.includes(text), `expected no '${text}' in: ${printed}`);
}

export class Reader {
  /** The advised commands that the current row has run. */
  readonly followed: string[] = [];
  /** The host on which commands for the cluster run. */
  manager: HostId = 'h1';

  constructor(
    readonly hosts: Hosts,
    readonly debianPackage: string,
    readonly provide: (program: string) => Promise<string>,
  ) {}

  /** Boots new machines with the package. Docker does not start. */
  async addMachines(...ids: readonly HostId[]): Promise<void> {
    const add = async (host: HostId): Promise<void> => {
      await this.hosts.prepareDisk(
        host,
        `cp '${this.debianPackage}' root/skein.deb
         chroot . systemctl -q disable docker docker.socket containerd`,
      );
      await this.hosts.boot(host);
      await this.run(host, installPackage);
    };
    await Promise.all(ids.map(add));
  }

  /** Returns all that the script has printed. Throws if it fails. */
  async run(host: HostId, script: string): Promise<string> {
    const outcome = await this.hosts.try(host, script);
    succeeded(outcome);
    return printedBy(outcome);
  }

  /** Returns the refusal. Throws if the script succeeds, or fails without the text. */
  async refused(host: HostId, script: string, text = ''): Promise<string> {
    const outcome = await this.hosts.try(host, script);
    const printed = printedBy(outcome);
    const isRefused = outcome.code !== 0 && printed.includes(text);
    demand(isRefused, `expected a refusal '${text}' of '${script}': ${printed}`);
    return printed;
  }

  untilPrints(host: HostId, script: string, text: string): Promise<string> {
    return soon(async () => {
      const printed = printedBy(await this.hosts.try(host, script));
      demand(printed.includes(text), `expected '${text}' from '${script}': ${printed}`);
      return printed;
    });
  }

  /** Returns the one command that all messages advise. Their keys are the names of the steps. */
  advice(messages: Record<string, string>, values: Record<string, string> = {}): string {
    const commands = Object.entries(messages).map(([step, text]) => advised(step, text, values));
    const [command = ''] = commands;
    for (const other of commands) demandEqual('the advice of another message', other, command);
    this.followed.push(command.replace(/skein1-\S+/, 'TOKEN'));
    return command;
  }

  /** Runs the advised command, and confirms it if it asks. Returns what it has printed. */
  async follow(host: HostId, ...advice: Parameters<Reader['advice']>): Promise<string> {
    const command = this.advice(...advice);
    const outcome = await this.hosts.try(host, command);
    if (outcome.stderr.includes('add --yes')) return this.run(host, `${command} --yes`);
    succeeded(outcome);
    return printedBy(outcome);
  }

  skein(args: string): Promise<string> {
    return this.run(this.manager, `skein ${args}`);
  }

  async json<Reply>(args: string): Promise<Reply> {
    return JSON.parse(await this.hosts.on(this.manager, `skein ${args} --json`)) as Reply;
  }

  async newToken(): Promise<string> {
    return (await this.json<{ clusterToken: string }>('host token create')).clusterToken;
  }

  async join(host: HostId, tokenOptions = ''): Promise<string> {
    return this.run(host, joinCommandIn(await this.skein(`host token create ${tokenOptions}`)));
  }

  /** Waits until the cluster has exactly these hosts, as in `h1 up manager, h2 down`. */
  untilHosts(wanted: string): Promise<void> {
    type List = { hosts: { id: string; state: string }[]; managers?: string[] };
    return soon(async () => {
      const { hosts, managers = [] } = await this.json<List>('host list');
      const found = hosts.map(
        ({ id, state }) => `${id} ${state}${managers.includes(id) ? ' manager' : ''}`,
      );
      demandEqual('the hosts', found.toSorted().join(', '), wanted);
    });
  }

  async setLink(host: HostId, state: 'up' | 'down'): Promise<void> {
    await this.hosts.outside(`ip link set to-${host} ${state}`);
  }

  /** Throws if the machine still has an agent, keys or data of a cluster. */
  async demandClean(host: HostId): Promise<void> {
    const left = `pgrep -af '/opt/skein/[dn]'; cd /etc/skein
      ls -d host.json *.creds *key* *secrets* /var/lib/skein-[au]* /var/lib/private/skein-*`;
    const { stdout } = await this.hosts.try(host, `set +e; ${left}`);
    demandEqual(`what is left on ${host}`, stdout, '');
  }

  /** Runs the work, after which the manager must refuse the admin token that it had before. */
  async demandNewAdminToken(work: () => Promise<unknown>): Promise<void> {
    const read = '. /etc/skein/client.env; echo $SKEIN_TOKEN';
    const old = await this.hosts.on(this.manager, read);
    await work();
    await soon(() => this.skein('host list'));
    await this.refused(this.manager, `SKEIN_TOKEN=${old} skein host list`, 'unauthenticated');
  }
}

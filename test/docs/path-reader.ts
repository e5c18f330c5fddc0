// The reader of docs/getting-started, with three booted hosts, a laptop and a runner for CI. The
// machines have no internet, so a few commands have stand-ins.

import { join } from 'node:path';
import { addressOf, Hosts, internetAddress, system } from '@skein/application';
import type { HostId } from '@skein/application';
import { parse } from 'yaml';
import { home } from '../support/skein-command';
import type { Typed } from './document-shell';
import type { Machine, SavedFile } from './path-steps';

const [laptop, runner] = ['h4', 'h5'] as const;
const servers = ['h1', 'h2', 'h3'] as const;

/** The tests have built the package, and the image has the Debian packages of the Dockerfile. */
const standIns: Readonly<Record<string, string>> = {
  'sudo ln -s ~/skein/skein /usr/local/bin/skein': 'sudo apt-get -qq install /srv/skein_*.deb',
  'skein install root@h1 root@h2 root@h3 --yes':
    'skein install root@h1 root@h2 root@h3 --yes --package /srv/skein_*.deb',
  'docker build -t shop .': 'test -f Dockerfile && docker import /srv/image.tar shop',
};

/** Runs in the root folder of a machine's disk, with the package as `$2`. */
const prepareDisk = `cd "$world/$1/root"; cp "$2" srv; rm -f etc/apt/sources.list
  printf '%s\\n' ${servers.map((host) => `'${addressOf(host)} ${host}'`).join(' ')} >etc/hosts
  echo 127.0.0.1 localhost $1 >>etc/hosts`;

/** The runner also holds the repository that the page has on GitHub. */
const prepareLaptop = `cd; mkdir .ssh; ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519
  printf 'StrictHostKeyChecking accept-new\\nLogLevel error\\n' >.ssh/config
  git config --global user.name Alice; git config --global user.email alice@example.org
  git config --global url.root@${addressOf(runner)}:.insteadOf git@github.com:example/
  cat .ssh/id_ed25519.pub`;

interface Workflow {
  readonly jobs: Record<string, { steps: { run?: string; env?: Record<string, string> }[] }>;
}

export const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

export class PathReader {
  private constructor(
    private readonly hosts: Hosts,
    private readonly image: string,
  ) {}

  /** Boots no machine yet. */
  static async open(signal: AbortSignal): Promise<PathReader> {
    const options = { home, signal, step: () => undefined };
    const debian = await system('reader', 'debian-13', options);
    const image = await system('image', 'debian-12', options);
    const hosts = new Hosts({ home, system: debian, hasSites: false, signal });
    await hosts.start();
    return new PathReader(hosts, image);
  }

  /** Boots the machines with what the first page requires. */
  async boot(debianPackage: string): Promise<void> {
    const { hosts } = this;
    hosts.serveNames(internetAddress);
    for (const host of [...servers, laptop, runner]) {
      await hosts.boot(host);
      await hosts.outside(prepareDisk, host, debianPackage);
    }
    await hosts.on(
      laptop,
      "useradd -m alice; echo 'alice ALL=NOPASSWD: ALL' >/etc/sudoers.d/alice",
    );
    const clone = `"$world/${laptop}/root/home/alice/skein"`;
    await hosts.outside(`mkdir ${clone}; cp -r "$1" ${clone}`, join(home, 'examples'));
    await hosts.on(laptop, 'chown -R alice: /home/alice');
    const key = await hosts.on(laptop, asAlice(prepareLaptop));
    for (const host of [...servers, runner])
      await hosts.on(host, `echo '${key}' >/root/.ssh/authorized_keys; systemctl start ssh`);
    for (const host of servers) {
      await hosts.outside('tar -C "$2" -cf "$world/$1/root/srv/image.tar" .', host, this.image);
      await hosts.on(host, 'systemctl start docker');
    }
    await hosts.on(
      runner,
      'apt-get -qq install /srv/skein_*.deb; git init -q --bare -b main /root/shop-config.git',
    );
  }

  /** After `git push`, returns the log of the job that the push starts. */
  async type(machine: Machine, command: string): Promise<Typed> {
    const typed = await this.#inShell(machine, standIns[command] ?? command);
    return typed.code === 0 && command.startsWith('git push') ? this.#runJob() : typed;
  }

  save({ path, content }: SavedFile): Promise<Typed> {
    return this.#inShell('laptop', `printf %s ${quoted(content)} >${path}`);
  }

  close(): Promise<void> {
    return this.hosts.stop();
  }

  /** Each command starts in the folder in which the one before it on that machine has ended. */
  #inShell(machine: Machine, line: string): Promise<Typed> {
    const script = `cd; cd "$(cat .folder 2>/dev/null || pwd)"; trap 'pwd >~/.folder' EXIT; ${line}`;
    if (machine === 'laptop') return this.#run(laptop, asAlice(script));
    return this.#run(machine as HostId, script);
  }

  /** Runs the commands of the pushed workflow in a new checkout, with the secret of the page. */
  async #runJob(): Promise<Typed> {
    const checkout = 'cd; rm -rf checkout; git clone -q shop-config.git checkout; cd checkout';
    const text = await this.hosts.on(runner, `${checkout}; cat .github/workflows/*.yml`);
    const secret = await this.hosts.on(laptop, 'cat /home/alice/ci.json');
    const steps = Object.values((parse(text) as Workflow).jobs).flatMap((job) => job.steps);
    const lines = steps.flatMap(({ run = '', env = {} }) => [
      ...Object.entries(env).map(
        ([name, value]) =>
          `export ${name}=${quoted(value.replace('${{ secrets.CLUSTER }}', secret))}`,
      ),
      run,
    ]);
    return this.#run(runner, ['cd ~/checkout', ...lines].join('\n'));
  }

  async #run(host: HostId, script: string): Promise<Typed> {
    const { code, stdout } = await this.hosts.try(host, `exec 2>&1; ${script}`);
    return { code, said: stdout };
  }
}

function asAlice(script: string): string {
  return `runuser -u alice -- bash -ec ${quoted(script)}`;
}

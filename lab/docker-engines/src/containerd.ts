// containerd with its client `ctr`, with storage and settings of its own in one folder. Its containers share a root folder with programs.

import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cniPlugins, type CniHost, type ProgramAnswer } from './cni-host';
import { makeRootFolder } from './image';

/** `ctr` reads plugins and configurations only at fixed paths, so each command gets its own mounts there. */
const withMounts = [
  'mount --bind "$0/opt" /opt',
  'mount --bind "$0/active" /etc/cni/net.d',
  'mount --bind "$0/lib" /var/lib',
  'exec "$@"',
].join(' && ');

export class Containerd {
  /** Where `skein cni install` puts the plugin and the configuration. */
  readonly installOptions: readonly string[];

  constructor(
    private readonly host: CniHost,
    nameserver: string,
  ) {
    for (const each of ['rootfs', 'networks', 'active', 'lib']) {
      mkdirSync(this.#file(each), { recursive: true });
    }
    makeRootFolder(this.#file('rootfs'), host.path);
    // `ctr` ignores the name servers that plugins return.
    writeFileSync(this.#file('rootfs/etc/resolv.conf'), `nameserver ${nameserver}\n`);
    const plugins = this.#file('opt/cni/bin');
    cpSync(cniPlugins, plugins, { recursive: true });
    const settings = [
      'version = 2',
      `root = "${this.#file('root')}"`,
      `state = "${this.#file('state')}"`,
      'disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]',
      `grpc.address = "${this.#file('socket')}"`,
    ];
    writeFileSync(this.#file('config.toml'), `${settings.join('\n')}\n`);
    this.installOptions = ['--bin-dir', plugins, '--conf-dir', this.#file('networks')];
  }

  /** The daemon ends with the cluster. */
  startDaemon(): Promise<ProgramAnswer> {
    const script = [
      'containerd --config "$0/config.toml" >"$0/log" 2>&1 &',
      'until [ -S "$0/socket" ]; do sleep 0.05; done',
    ].join('\n');
    return this.host.run(['sh', '-c', script, this.#file('.')]);
  }

  /** The plugin's configuration that `skein cni install` has written for the network. */
  installed(network: string): object {
    const text = readFileSync(this.#file(`networks/10-skein-${network}.conflist`), 'utf8');
    return (JSON.parse(text) as { plugins: [object] }).plugins[0];
  }

  /** Sets the chain of plugins for the next containers. `ctr` has no option that selects a network. */
  configure(name: string, plugins: readonly object[]): void {
    const text = JSON.stringify({ cniVersion: '1.0.0', name, plugins });
    writeFileSync(this.#file('active/10.conflist'), text);
  }

  run(...args: readonly string[]): Promise<ProgramAnswer> {
    const mounts = ['unshare', '--mount', '--', 'sh', '-c', withMounts, this.#file('.')];
    return this.host.run([...mounts, 'ctr', '--address', this.#file('socket'), ...args]);
  }

  /** Starts a container in the background, by default an idle one. */
  start(name: string, command: readonly string[] = ['sleep', '1000']): Promise<ProgramAnswer> {
    const cgroup = `${this.host.cgroupParent}/containerd-${name}`;
    const options = ['--detach', '--null-io', '--cni', '--env', 'PATH=/bin', '--cgroup', cgroup];
    return this.run('run', ...options, '--rootfs', this.#file('rootfs'), name, ...command);
  }

  /** `ctr` 1.6 does not call the plugins for this. */
  async remove(name: string): Promise<ProgramAnswer> {
    await this.run('task', 'delete', '--force', name);
    return this.run('container', 'delete', name);
  }

  #file(name: string): string {
    return join(this.host.folder, 'containerd', name);
  }
}

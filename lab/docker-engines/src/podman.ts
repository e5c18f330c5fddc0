// Podman with its CNI backend, with storage and settings of its own in one folder. Its containers share a root folder with programs.

import { cpSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '@skein/waiting';
import { cniPlugins, type CniHost, type ProgramAnswer } from './cni-host';
import { makeRootFolder } from './image';

export class Podman {
  /** Where `skein cni install` puts the plugin and the configuration. */
  readonly installOptions: readonly string[];
  readonly networkFolder: string;

  constructor(private readonly host: CniHost) {
    const files = (name: string): string => join(host.folder, name);
    for (const each of ['rootfs', 'plugins', 'networks']) mkdirSync(files(each));
    makeRootFolder(files('rootfs'), host.path);
    cpSync(cniPlugins, files('plugins'), { recursive: true });
    const settings = [
      '[network]',
      'network_backend="cni"',
      `cni_plugin_dirs=["${files('plugins')}"]`,
      `network_config_dir="${files('networks')}"`,
      '[engine]',
      'cgroup_manager="cgroupfs"',
      'events_logger="file"',
      'runtime="runc"',
      // By default, all Podmans of a machine share their locks and temporary files.
      'lock_type="file"',
      `tmp_dir="${files('tmp')}"`,
    ];
    writeFileSync(files('containers.conf'), `${settings.join('\n')}\n`);
    this.networkFolder = files('networks');
    this.installOptions = ['--bin-dir', files('plugins'), '--conf-dir', this.networkFolder];
  }

  run(...args: readonly string[]): Promise<ProgramAnswer> {
    return this.host.run(this.command(args));
  }

  /** Starts a container in the background, by default an idle one. */
  start(
    name: string,
    options: readonly string[],
    command: readonly string[] = ['sleep', '1000'],
  ): Promise<ProgramAnswer> {
    const { folder, cgroupParent } = this.host;
    const own = ['--name', name, '--cgroup-parent', cgroupParent, ...options];
    return this.run('run', '--detach', ...own, '--rootfs', join(folder, 'rootfs'), ...command);
  }

  /** The container that holds a pod's namespaces needs an image, which is made from the root folder. */
  async createPod(name: string, options: readonly string[]): Promise<ProgramAnswer> {
    const { folder, cgroupParent } = this.host;
    const archive = join(folder, 'rootfs.tar');
    await this.host.run(['tar', '-C', join(folder, 'rootfs'), '-cf', archive, '.']);
    const imported = await this.run('import', archive, 'localhost/infra');
    if (imported.code !== 0) return imported;
    const infra = ['--infra-image', 'localhost/infra', '--infra-command', '/bin/sleep 1000'];
    return this.run(
      'pod',
      'create',
      '--name',
      name,
      '--cgroup-parent',
      cgroupParent,
      ...infra,
      ...options,
    );
  }

  /** Answers on the socket until the returned function is called. It must not end when it is idle: no systemd would start it again. */
  async serveApi(socket: string): Promise<() => Promise<void>> {
    const pidFile = join(this.host.folder, 'api.pid');
    const service = this.command(['system', 'service', '--time', '0', `unix://${socket}`]);
    rmSync(socket, { force: true });
    const served = this.host
      .run(['sh', '-c', 'echo $$ >"$0"; exec "$@"', pidFile, ...service])
      // It also ends with the cluster.
      .catch(() => undefined);
    await eventually(() => existsSync(socket));
    return async () => {
      await this.host.run(['sh', '-c', 'kill "$(cat "$0")"', pidFile]);
      await served;
    };
  }

  removeAll(): Promise<ProgramAnswer> {
    return this.run('rm', '--force', '--all', '--time', '0');
  }

  private command(args: readonly string[]): string[] {
    const { folder } = this.host;
    const storage = ['--storage-driver', 'vfs', '--root', join(folder, 'storage')];
    const program = ['podman', ...storage, '--runroot', join(folder, 'run')];
    return ['env', `CONTAINERS_CONF=${join(folder, 'containers.conf')}`, ...program, ...args];
  }
}

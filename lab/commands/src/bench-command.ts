// skein bench: selects the benchmark by name, and the Docker release for it.

import { resolve } from 'node:path';
import { homeFolder, stderr } from '@skein/machine';
import { SkeinError } from '@skein/errors';
import { pathWithRelease, type EngineRelease } from '@skein/docker-engines';
import { provided } from './provided';

export type BenchFlags = Record<string, unknown> & {
  readonly json?: boolean;
  readonly quick?: boolean;
  readonly profile?: string;
  readonly engine?: EngineRelease;
};

export async function bench(
  what: string,
  { json = false, quick = false, profile, engine, ...options }: BenchFlags,
): Promise<void> {
  const home = homeFolder();
  const own = process.env['PATH'] ?? '';
  const path = engine === undefined ? own : await pathWith(engine, what, home);
  const profileDir = profile === undefined ? undefined : resolve(profile);
  const progress = (text: string): void => stderr.line(text);
  const settings = { ...options, json, quick, run: { home, path, profileDir, progress } };
  if (options['store'] !== undefined && what !== 'addresses') {
    const message = `skein bench ${what} does not compare external stores`;
    throw new SkeinError('invalid_request', message, { field: 'store' });
  }
  if (options['build'] !== undefined && what !== 'addresses' && what !== 'store') {
    const message = `skein bench ${what} does not compare builds`;
    throw new SkeinError('invalid_request', message, { field: 'build' });
  }
  for (const field of what === 'all' ? [] : ['from', 'write']) {
    if (options[field] === undefined) continue;
    throw new SkeinError('invalid_request', `Only skein bench all takes --${field}`, { field });
  }
  switch (what) {
    case 'all':
      return (await import('./bench-all')).benchAllCommand(settings);
    case 'installed':
      return (await import('./bench-installed')).benchInstalledCommand(settings);
    case 'footprint':
      return (await import('./bench-footprint')).benchFootprintCommand(settings);
    case 'rest':
      return (await import('./bench-rest')).benchRestCommand(settings);
    case 'compose':
      return (await import('./bench-compose')).benchComposeCommand(settings);
    case 'homes':
      return (await import('./bench-homes')).benchHomesCommand(settings);
    case 'store':
      return (await import('./bench')).benchStore(settings);
    case 'membership':
      return (await import('./bench-membership')).benchMembershipCommand(settings);
    case 'docker':
      return (await import('./bench-docker')).benchDockerCommand(settings);
    case 'runtimes':
      return (await import('./bench-runtimes')).benchRuntimesCommand(settings);
    case 'dataplane':
      return (await import('./bench-dataplane')).benchDataplaneCommand(settings);
    case 'services':
      return (await import('./bench-services')).benchServicesCommand(settings);
    case 'policy':
      return (await import('./bench-services')).benchPolicyCommand(settings);
    case 'discovery':
      return (await import('./bench-services')).benchDiscoveryCommand(settings);
    case 'scale':
      return (await import('./bench-scale')).benchScaleCommand(settings);
    case 'hosts':
      return (await import('./bench-hosts')).benchHostsCommand(settings);
    case 'keys':
      return (await import('./bench-keys')).benchKeysCommand(settings);
    case 'kills':
      return (await import('./bench-kills')).benchKillsCommand(settings);
    case 'devices':
      return (await import('./bench-devices')).benchDevicesCommand(settings);
    case 'page':
      return (await import('./bench-page')).benchPageCommand(settings);
    case 'configuration':
      return (await import('./bench-configuration')).benchConfigurationCommand(settings);
    default:
      return (await import('./bench-stack')).benchStack(
        what === 'resync' ? what : 'addresses',
        settings,
      );
  }
}

async function pathWith(release: EngineRelease, what: string, home: string): Promise<string> {
  if (what !== 'all' && what !== 'docker' && what !== 'dataplane') {
    const message = `skein bench ${what} does not use Docker engines`;
    throw new SkeinError('invalid_request', message, { field: 'engine' });
  }
  const program = await provided(release, home);
  const path = pathWithRelease(release, home);
  if (path !== null) return path;
  throw new SkeinError('internal', `${program} of ${release} not found`);
}

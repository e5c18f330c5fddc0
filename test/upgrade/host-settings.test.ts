// Every release reads what `skein init` and `skein join` of earlier ones have written to
// /etc/skein. A local cluster has no such files, so SKEIN_RECORD=0.8.0 records them on booted
// hosts, as root. It also records the data that containers.test.ts opens.

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { addSmallHost, earlierRelease, Hosts, joinCommandIn, system } from '@skein/application';
import { lastRelease, type Release } from '@skein/application';
import { readAgentSettings, readDescription } from '@skein/install';
import { home } from '../support/skein-command';
import { containersSuffix, recordContainers } from './record-containers';

/** The text of each file by its path, for each host. */
type HostFiles = Record<string, Record<string, string>>;

const dataFolder = join(import.meta.dirname, 'data');
const suffix = '.hosts.json';
const descriptionPath = '/etc/skein/host.json';
const settingsPath = '/etc/skein/agent.env';
const secrets = /(?<=^SKEIN_(GOSSIP_KEYS|JOIN_TOKEN)=).+/gm;

function writeJson(name: string, value: object): void {
  writeFileSync(join(dataFolder, name), `${JSON.stringify(value, null, 2)}\n`);
}

/** Records a single manager, and then the same cluster with a second manager and a worker. */
async function record(release: Release): Promise<void> {
  const { signal } = new AbortController();
  const debianPackage = await earlierRelease('package', release, { home, signal });
  const root = await system('rootless', 'debian-13', { home, signal, step: () => undefined });
  const hosts = new Hosts({ home, system: root, hasSites: false, signal });
  const filesOf = async (host: 'h1' | 'h2' | 'h3') => ({
    [descriptionPath]: await hosts.on(host, `cat ${descriptionPath}`),
    [settingsPath]: (await hosts.on(host, `cat ${settingsPath}`)).replace(secrets, 'secret'),
  });
  await hosts.start();
  try {
    const ids = ['h1', 'h2', 'h3'] as const;
    await Promise.all(ids.map((host) => addSmallHost(hosts, host, debianPackage)));
    await hosts.on('h3', joinCommandIn(await hosts.on('h1', 'skein init')));
    const single = await filesOf('h1');
    await hosts.on('h2', joinCommandIn(await hosts.on('h1', 'skein host token create --manager')));
    const recorded: HostFiles = {
      'single manager': single,
      'first manager': await filesOf('h1'),
      'second manager': await filesOf('h2'),
      worker: await filesOf('h3'),
    };
    writeJson(release + suffix, recorded);
    writeJson(release + containersSuffix, await recordContainers(hosts));
  } finally {
    await hosts.stop();
  }
}

const released = process.env['SKEIN_RECORD'];
if (released !== undefined) await record(released as Release);
const recordedFiles = readdirSync(dataFolder).filter((name) => name.endsWith(suffix));

it('the last release has recorded the settings of its hosts', () => {
  expect(recordedFiles).toContain(lastRelease + suffix);
});

describe.each(recordedFiles)('the settings in %s', (file) => {
  const recorded = JSON.parse(readFileSync(join(dataFolder, file), 'utf8')) as HostFiles;

  it.each(Object.entries(recorded))('are read whole on the %s', (_, files) => {
    const root = mkdtempSync(join(tmpdir(), 'skein-settings-'));
    try {
      for (const [path, text] of Object.entries(files)) {
        mkdirSync(dirname(join(root, path)), { recursive: true });
        writeFileSync(join(root, path), text);
      }
      expect(readDescription(root)).toMatchObject(JSON.parse(files[descriptionPath] ?? ''));
      const lines = [...(files[settingsPath] ?? '').matchAll(/^(\w+)=["']?(.*?)["']?$/gm)];
      expect(lines).not.toEqual([]);
      const settings = Object.fromEntries(lines.map(([, name, value]) => [name, value]));
      expect(readAgentSettings(root)).toEqual(settings);
    } finally {
      rmSync(root, { recursive: true });
    }
  });
});

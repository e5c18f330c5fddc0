// The systemd units: systemd accepts them, the programs that they start exist in the installed folder, and their variables are settings.

import { describe, expect, it } from '@jest/globals';
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createCluster, managerCertificate } from '@skein/install';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

const units = join(home, 'deploy/systemd');
const services = ['consensus', 'ipam', 'registry', 'gateway'];
const lacking =
  spawnSync('systemd-analyze', ['--version']).status === 0
    ? null
    : 'not installed: apt install systemd';

/** The oldest release of systemd that Skein supports: Ubuntu 20.04's. */
const oldestSystemd = 245;
/** Directives by the release of systemd that introduced them, according to its manual pages. 0: before those mention releases. */
const directives: Readonly<Record<number, string>> = {
  0: `CapabilityBoundingSet ConditionPathExists Environment EnvironmentFile ExecReload ExecStart ExecStartPre ExecStop Nice NotifyAccess OnActiveSec OnUnitInactiveSec OOMScoreAdjust
    PathExists PrivateTmp RemainAfterExit Restart RestartSec Type UMask User WorkingDirectory`,
  229: 'RandomizedDelaySec',
  187: 'KillMode KillSignal NoNewPrivileges PartOf SyslogIdentifier SystemCallFilter',
  188: 'TimeoutStartSec TimeoutStopSec',
  189: 'RestartPreventExitStatus SuccessExitStatus',
  201: 'After Before Conflicts DefaultDependencies Description Documentation RequiresMountsFor StopWhenUnneeded WantedBy Wants',
  208: 'Slice',
  209: 'PrivateDevices SystemCallArchitectures SystemCallErrorNumber',
  211: 'RestrictAddressFamilies RuntimeDirectory StateDirectory',
  214: 'ProtectHome ProtectSystem',
  227: 'TasksMax',
  230: 'IOWeight StartLimitIntervalSec',
  231: 'MemoryMax RestrictRealtime',
  232: 'CPUWeight DynamicUser ProtectControlGroups ProtectKernelModules ProtectKernelTunables',
  233: 'MemoryLow RestrictNamespaces',
  234: 'CacheDirectoryMode RuntimeDirectoryMode StateDirectoryMode',
  235: 'CacheDirectory LockPersonality RuntimeDirectoryPreserve',
  242: 'ProtectHostname RestrictSUIDSGID',
  243: 'ExecCondition',
  244: 'ProtectKernelLogs',
  245: 'ProtectClock',
  247: 'LoadCredential ProtectProc',
};
/** Directives that older releases ignore with a warning. Nothing depends on them. */
const mayBeIgnored = ['ProtectProc'];

const text = readdirSync(units, { recursive: true })
  .map(String)
  .filter((file) => /\.(service|target|path|timer|conf)$/.test(file))
  .map((file) => readFileSync(join(units, file), 'utf8'))
  .join('\n');

describeWherePossible(lacking, 'systemd', () => {
  it('accepts all units', () => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-units-'));
    try {
      cpSync(units, folder, { recursive: true });
      // A template is verified through its instances, which can be links.
      const instances = [...services, 'nats', 'manager', 'services'];
      for (const name of instances) {
        cpSync(join(folder, 'skein@.service'), join(folder, `skein@${name}.service`));
      }
      const paths = [
        ...instances.map((name) => `skein@${name}.service`),
        ...['skein-agent.service', 'skein-shutdown.service', 'skein.target'],
        ...['skein-plugin-proxy.service', 'skein-podman@.socket', 'skein-podman@.service'],
      ];
      const verify = ['verify', '--man=no', ...paths.map((name) => join(folder, name))];
      const env = { PATH: process.env['PATH'] };
      const { status, stderr } = spawnSync('systemd-analyze', verify, { env });
      // Other units of the machine are also loaded, and may have errors of their own.
      const ours = stderr
        .toString()
        .split('\n')
        .filter((line) => line.includes('skein') && !line.includes('nats-server is not exec'));
      expect({ ours, status }).toEqual({ ours: [], status: 0 });
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  });
});

describe('the units', () => {
  it('start programs of the installed folder', () => {
    const started = [...text.matchAll(/\/opt\/skein\/dist\/([\w%-]+)\.js/g)].map(([, app]) => app);
    const apps = started.flatMap((app) =>
      app === '%i' ? [...services, 'manager', 'services'] : [app ?? ''],
    );
    expect(apps.length).toBeGreaterThanOrEqual(6);
    expect(apps.filter((app) => !existsSync(join(home, 'dist', `${app}.js`)))).toEqual([]);
  });

  it('do not isolate the agent’s mounts, which would hide its namespaces from the machine', () => {
    const agent = readFileSync(join(units, 'skein-agent.service'), 'utf8');
    expect(agent).not.toMatch(
      /^(Private|Protect(System|Home|Kernel|Control)|ReadOnlyPaths|TemporaryFile)/m,
    );
  });

  it('let the agent watch the interfaces of containers, so that it need not read them every second', () => {
    const agent = readFileSync(join(units, 'skein-agent.service'), 'utf8');
    expect(agent).toMatch(/^CapabilityBoundingSet=.*\bCAP_NET_BROADCAST\b/m);
  });

  it.each(['skein-agent.service', 'skein@.service'])(
    "start %s before Podman's containers, and stop it after them",
    (unit) => {
      expect(readFileSync(join(units, unit), 'utf8')).toMatch(/^Before=podman-restart.service$/m);
    },
  );

  it("keep Podman's other containers running when one has not started at boot", () => {
    const dropIn = readFileSync(join(units, 'podman-restart.service.d/skein.conf'), 'utf8');
    expect(dropIn).toMatch(/^SuccessExitStatus=125$/m);
  });

  it('use only directives of the oldest supported systemd', () => {
    const releases = new Map(
      Object.entries(directives).flatMap(([release, names]) =>
        names.split(/\s+/).map((name): [string, number] => [name, Number(release)]),
      ),
    );
    const used = new Set([...text.matchAll(/^([A-Z]\w*)=/gm)].map(([, name = '']) => name));
    expect(used.size).toBeGreaterThan(30);
    const unknown = [...used].filter((name) => !(releases.get(name)! <= oldestSystemd));
    expect(unknown).toEqual(mayBeIgnored);
    // `%d`, the folder of credentials, exists only since 250.
    expect(new Set(text.match(/%./g))).toEqual(new Set(['%i']));
  });

  it.each([
    [
      'registry',
      ['skein@.service', 'skein@registry.service.d/keys.conf'],
      ['hosts.nk', 'registry.creds', 'store.key'],
    ],
    [
      'nats',
      ['skein@nats.service.d/server.conf'],
      ['ca.pem', 'nats-authority.conf', 'nats.conf', 'nats.key', 'nats.pem'],
    ],
    [
      'gateway',
      ['skein@gateway.service.d/enrolment.conf'],
      ['enrolment.json', 'manager-secrets.json'],
    ],
    [
      'services',
      ['skein@services.service.d/combined.conf'],
      ['enrolment.json', 'ipam.creds', 'manager-secrets.json'],
    ],
    [
      'manager',
      ['skein@manager.service.d/combined.conf'],
      [
        'consensus.creds',
        'enrolment.json',
        'gateway.env',
        'hosts.nk',
        'manager-secrets.json',
        'my gateway.key',
      ],
    ],
  ])(
    'give %s its keys, readable only by its own user, and follows none of its links',
    (service, unitFiles, files) => {
      const folder = mkdtempSync(join(tmpdir(), 'skein-keys-'));
      const [etc, run] = [join(folder, 'etc'), join(folder, 'run')];
      const user = process.getuid?.() === 0 ? 61_234 : (process.getuid?.() ?? 0);
      const lines = unitFiles.map((file) => readFileSync(join(units, file), 'utf8')).join('\n');
      const commands = [...lines.matchAll(/^Exec(?:StartPre|Reload)=\+(?!.*kill)(.+)$/gm)].map(
        ([, line = '']) =>
          line
            .replaceAll('/opt/skein', home)
            .replaceAll('$$', '$')
            .replaceAll('%i', service)
            .replaceAll('/etc/skein', etc)
            .replaceAll(`/run/skein-${service}`, run),
      );
      try {
        for (const path of [etc, run]) mkdirSync(path);
        chmodSync(folder, 0o755);
        chownSync(run, user, -1);
        const victim = join(folder, 'victim');
        writeFileSync(victim, 'of root');
        const before = statSync(victim);
        for (const name of ['link', `${files[0]}`, `${files[1]}.new`])
          symlinkSync(victim, join(run, name));
        const textOf = (file: string): string =>
          file.endsWith('.env')
            ? "SKEIN_TLS_KEY='my gateway.key'\nSKEIN_TLS_CERT=/elsewhere/cert.pem\n#SKEIN_STORE_KEY=root-keys.json\n"
            : `the key in ${file}`;
        for (const file of [...files, 'root-keys.json'])
          writeFileSync(join(etc, file), textOf(file));
        const env = {
          PATH: process.env['PATH'],
          SKEIN_STORE_KEY: 'store.key',
          SKEIN_STORE_CA: '/elsewhere/ca.pem',
        };
        for (const line of commands) expect(spawnSync('sh', ['-c', line], { env }).status).toBe(0);
        expect(readdirSync(run).sort()).toEqual([...files, 'link'].sort());
        expect(statSync(victim)).toMatchObject({
          uid: before.uid,
          mode: before.mode,
          size: before.size,
        });
        for (const file of files) {
          const { uid, mode } = statSync(join(run, file));
          expect(readFileSync(join(run, file), 'utf8')).toBe(textOf(file));
          expect({ uid, mode: mode & 0o777 }).toEqual({ uid: user, mode: 0o400 });
        }
      } finally {
        rmSync(folder, { recursive: true, force: true });
      }
    },
  );

  it.each([
    [400, true],
    [1, false],
  ])(
    'with a certificate from %d days ago, ask for the upkeep at the start: %s',
    async (days, isAsked) => {
      const folder = mkdtempSync(join(tmpdir(), 'skein-expired-'));
      try {
        const madeMs = Date.now() - days * 86_400_000;
        const { secrets, access } = await createCluster(madeMs);
        const made = await managerCertificate(
          secrets,
          access.ca,
          { id: 'h1', address: '192.0.2.1' },
          madeMs,
        );
        writeFileSync(join(folder, 'nats.pem'), made.certificate);
        const [, code = ''] = /^ExecStartPre=-\+node -e "(.*)"$/m.exec(text) ?? [];
        const here = code.replaceAll(/\/etc\/skein|\/var\/lib\/skein-agent/g, folder);
        expect(spawnSync(process.execPath, ['-e', here]).status).toBe(0);
        expect(existsSync(join(folder, 'upkeep-wanted'))).toBe(isAsked);
      } finally {
        rmSync(folder, { recursive: true });
      }
    },
  );
});

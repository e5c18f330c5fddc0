// A trial kills lab/application/systems.sh at its time limit, or at Ctrl-C. No installer may go on.

import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { describeWherePossible } from '../support/where-possible';

const script = new URL('../../lab/application/systems.sh', import.meta.url).pathname;
const lacking = process.getuid?.() === 0 ? await lackingNamespaces() : 'needs root';

/** The stand-in for an installer holds a lock for as long as it runs. */
const installer = `#!/bin/sh
flock running sh -c 'touch started; sleep 30'
exit 1
`;

describeWherePossible(lacking, 'a killed systems.sh', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'skein-systems-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  it.each([
    { kind: 'minimal', firstProgram: 'debootstrap' },
    { kind: 'guest', firstProgram: 'debootstrap' },
    { kind: 'arm64', firstProgram: 'mount' },
  ])('leaves no process of the $kind system', async ({ kind, firstProgram }) => {
    writeFileSync(join(folder, firstProgram), installer, { mode: 0o755 });
    const env = { XDG_CACHE_HOME: folder, PATH: `${folder}:${process.env['PATH']}` };
    const making = spawn(script, [kind, 'trixie'], { cwd: folder, env, stdio: 'ignore' });
    while (making.exitCode === null && !existsSync(join(folder, 'started'))) await sleep(20);
    expect(making.exitCode).toBeNull();

    making.kill('SIGKILL');

    const locking = spawnSync('flock', ['--wait', '10', 'running', 'true'], { cwd: folder });
    expect(locking.status).toBe(0);
  });
});

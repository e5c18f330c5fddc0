// Runs alone: it checks the whole machine for leftovers.

import { describe, expect, it } from '@jest/globals';
import { setTimeout as delay } from 'node:timers/promises';
import { lacksEtcd } from '@skein/harness/etcd';
import { readmeBlock, wordsOf } from '../docs/code-blocks';
import { skein, SkeinCommand } from '../support/skein-command';
import { nothingIsLeft, runDemos } from './demo-run';

const [inReadme] = readmeBlock('./skein demo');

describe('the demo', () => {
  it('runs as in the README, beside another one on etcd', () =>
    runDemos(wordsOf(inReadme.text).slice(2), lacksEtcd === null ? ['--store', 'etcd'] : []));

  it.each([
    ['while it starts', () => delay(900)],
    ['halfway through', (demo: SkeinCommand) => demo.says('Attach 200 endpoints at once')],
  ])('leaves nothing behind when it is interrupted %s', async (_, moment) => {
    const demo = new SkeinCommand('demo', '--once');
    await moment(demo);
    demo.child.kill('SIGINT');
    const { code } = await demo.finished;
    expect(code).toBe(130);
    await nothingIsLeft();
  });

  it('leaves nothing behind after kill -9 and ./skein down', async () => {
    const demo = new SkeinCommand('demo', '--once');
    await demo.says('Attach containers a and b');
    demo.child.kill('SIGKILL');
    await demo.finished;
    await skein('down');
    await nothingIsLeft();
  });
});

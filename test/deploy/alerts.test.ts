// The alert rules, tested by Prometheus' own tool: they fire in the situations of alerts.test.yml, but not in a healthy cluster.

import { expect, it } from '@jest/globals';
import { spawnSync } from 'node:child_process';
import { home } from '../support/skein-command';
import { describeWherePossible, lackingProgram } from '../support/where-possible';

const promtool = (...args: string[]) => spawnSync('promtool', args, { cwd: home });
const lacking = lackingProgram('promtool', 'prometheus');

describeWherePossible(lacking, 'deploy/observability/alerts.yml', () => {
  it.each([
    ['is valid', ['check', 'rules', 'deploy/observability/alerts.yml']],
    [
      'fires at the right time, also without metrics',
      ['test', 'rules', 'test/deploy/alerts.test.yml'],
    ],
  ])('%s', (_, args) => {
    const { status, stdout, stderr } = promtool(...args);
    expect(`${status} ${stderr.toString()}${status === 0 ? '' : stdout.toString()}`).toBe('0 ');
  });
});

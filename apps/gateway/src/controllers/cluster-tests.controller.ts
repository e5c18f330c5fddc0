// Routes for tests of the cluster with real traffic.

import { getTestContract, startTestContract, type TestReport } from '@skein/contracts';
import type { Of } from '../routes/path-parameters';
import type { Body, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';

const startBody = startTestContract.request.omit({ command: true });

const started: TestReport = {
  id: 'k3x9d0qa',
  state: 'waiting',
  steps: { done: 0, total: 10 },
  ok: false,
  elapsedMs: 0,
  pairs: { tested: 0, total: 0 },
  hosts: [],
  findings: [],
  leftovers: [],
};

@ApiController('cluster')
export class ClusterTestsController {
  @Route('POST', '/v1/cluster/tests', {
    summary: 'Starts a test of the cluster with temporary networks and real traffic.',
    description:
      'Starts a test of the cluster with temporary networks and real traffic. It runs to its end and deletes them, also if nobody asks for the results.',
    role: 'admin',
    body: startBody,
    bodyExample: { hosts: ['h1', 'h2'] },
    status: 201,
    returns: 'The test, without results yet.',
    reply: startTestContract.reply,
    example: started,
    location: ({ id }) => `/v1/cluster/tests/${id}`,
    errors: ['host_not_found'],
    resume: (earlier) => earlier.run(),
  })
  startTest({ body }: Body<typeof startBody>, { ask, newId }: RouteContext) {
    return ask(startTestContract, { ...body, command: newId() });
  }

  @Route('GET', '/v1/cluster/tests/{test}', {
    summary: 'Returns the progress or the results of one of the last eight tests.',
    role: 'viewer',
    returns: 'The test. It has its results when `state` is `done`.',
    reply: getTestContract.reply,
    example: {
      ...started,
      state: 'done',
      steps: { done: 10, total: 10 },
      ok: true,
      elapsedMs: 2_140,
      pairs: { tested: 1, total: 1 },
      hosts: ['h1', 'h2'].map((name) => ({ name, checks: { names: 'passed', clear: 'passed' } })),
    },
  })
  showTest({ params }: Of<'test'>, { ask }: RouteContext) {
    return ask(getTestContract, params);
  }
}

// Routes for the receivers of alerts. No answer has a URL.

import {
  alertSpecSchema,
  alertViewSchema,
  listAlertsContract,
  removeAlertContract,
  setAlertContract,
  testAlertContract,
} from '@skein/contracts';
import type { Of } from '../routes/path-parameters';
import type { Body, Input, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';

const example = { name: 'ops', isHeartbeat: false, server: 'ntfy.example', waiting: 0 };

@ApiController('problems')
export class AlertsController {
  @Route('GET', '/v1/alerts', {
    summary: 'Lists the receivers to which problems are sent.',
    role: 'viewer',
    returns: 'All receivers.',
    reply: listAlertsContract.reply,
    example: { alerts: [example] },
  })
  async listAlerts(_: Input, { ask, caller }: RouteContext) {
    const { alerts } = await ask(listAlertsContract, {});
    const hidden = caller.role === 'admin' ? {} : { server: undefined, urlDigest: undefined };
    return { alerts: alerts.map((alert) => ({ ...alert, ...hidden })) };
  }

  @Route('POST', '/v1/alerts', {
    summary: 'Adds a receiver of alerts, or replaces the one of that name.',
    role: 'admin',
    body: alertSpecSchema,
    bodyExample: { name: 'ops', url: 'https://ntfy.example/topic' },
    returns: 'The receiver.',
    reply: alertViewSchema,
    example,
    errors: ['limit_reached', 'invalid_configuration'],
    isUnkeyed: true,
  })
  setAlert({ body }: Body<typeof alertSpecSchema>, { ask }: RouteContext) {
    return ask(setAlertContract, body);
  }

  @Route('POST', '/v1/alerts/{alert}:test', {
    summary: 'Sends a test message to a receiver, or calls it if it takes the heartbeat.',
    role: 'admin',
    returns: 'Why the call has failed. It is absent if the receiver has taken it.',
    reply: testAlertContract.reply,
    example: { fault: 'it answers with status 404' },
    isUnkeyed: true,
  })
  testAlert({ params }: Of<'alert'>, { ask }: RouteContext) {
    return ask(testAlertContract, params);
  }

  @Route('DELETE', '/v1/alerts/{alert}', {
    summary: 'Removes a receiver, with the messages that wait for it.',
    role: 'admin',
    returns: 'An empty object.',
    reply: removeAlertContract.reply,
    example: {},
  })
  removeAlert({ params }: Of<'alert'>, { ask }: RouteContext) {
    return ask(removeAlertContract, params);
  }
}

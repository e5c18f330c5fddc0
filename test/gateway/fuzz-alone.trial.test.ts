// The gateway alone, with simulated services, under generated requests. This is fast enough to find planted faults.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseErrorHelp } from '@skein/contracts';
import { fuzzGateway, prepare } from '@skein/fuzz';
import { type ProcessCluster, startNatsServer } from '@skein/harness';
import { home } from '../support/skein-command';
import { startGateway, tokens, type GatewayProcess } from './gateway-process';
import { startStandIns } from './stand-in-services';

const enough = 200;

let nats: ProcessCluster;
let gateway: GatewayProcess;

beforeAll(async () => {
  nats = await startNatsServer();
  await startStandIns(nats);
  gateway = await startGateway(nats);
});

afterAll(() => nats.stop());

describe('a gateway without real services under random requests', () => {
  it('gives only answers that match its OpenAPI document', async () => {
    const help = parseErrorHelp(readFileSync(join(home, 'docs/reference/errors.md'), 'utf8'));
    const { findings, requests } = await fuzzGateway({
      target: await prepare({ url: gateway.url, token: tokens.admin }),
      requests: enough,
      seconds: 120,
      seed: 11,
      explained: new Set(help.map(({ code }) => code)),
      isAlone: true,
      signal: new AbortController().signal,
    });
    expect(requests).toBeGreaterThanOrEqual(enough);
    expect(findings).toEqual([]);
  });
});

// The gateway of a whole cluster under generated requests, valid and invalid; `skein verify gateway` runs for longer.

import { beforeAll, describe, expect, it } from '@jest/globals';
import { verifyGateway, type GatewayReport } from '@skein/fuzz';
import { labRun } from '../support/lab-run';

const seed = 7;
const requests = 2_000;
/** Only a gateway that hangs reaches this limit. */
const seconds = 300;

let report: GatewayReport;

beforeAll(
  async () => {
    report = await verifyGateway({ ...labRun, requests, seconds, seed });
  },
  (seconds + 300) * 1_000,
);

describe(`a gateway under random requests (seed ${seed})`, () => {
  it('gives only answers that match its OpenAPI document', () => {
    expect(report.findings).toEqual([]);
  });

  it('gets requests of every kind for every operation', () => {
    expect(report.requests).toBeGreaterThanOrEqual(requests);
    expect(Object.keys(report.operations).length).toBeGreaterThan(50);
    expect(Object.keys(report.kinds).length).toBe(16);
  });

  it('leaves a working cluster', () => {
    expect(report.proofs.filter(({ held }) => !held)).toEqual([]);
  });
});

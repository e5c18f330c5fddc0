// The first contact of `skein join`, with servers on loopback that have real certificates.

import { afterEach, beforeAll, describe, expect, it } from '@jest/globals';
import { createHash, X509Certificate } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { CertificateAndKey } from '@skein/authority';
import { portProbeText, type ClusterToken } from '@skein/contracts';
import { freePort } from '@skein/free-port';
import {
  createCluster,
  managerCertificate,
  withRenewedAuthority,
  withStages,
} from '@skein/install';
import { contactCluster, demandDatagrams, demandReachable, managerAt } from './gateway-contact';

const address = '127.0.0.1';
let ours: CertificateAndKey & { ca: string };
let theirs: typeof ours;
let server: Server;
let paths: string[];

async function certified(): Promise<typeof ours> {
  const { secrets, access } = await createCluster(Date.now());
  const made = await managerCertificate(secrets, access.ca, { id: 'h1', address }, Date.now());
  return { ...made, ca: access.ca };
}

beforeAll(async () => {
  [ours, theirs] = [await certified(), await certified()];
});
afterEach(() => {
  server.close();
  server.closeAllConnections();
});

/** Returns a token of our cluster that names the server. */
async function serve({ certificate, key }: CertificateAndKey, aheadMs = 0): Promise<ClusterToken> {
  paths = [];
  server = createServer({ cert: certificate, key }, (request, answer) => {
    paths.push(request.url ?? '');
    answer.setHeader('date', new Date(Date.now() + aheadMs).toUTCString()).end('{}');
  });
  await once(server.listen(0, address), 'listening');
  const fingerprint = createHash('sha256').update(new X509Certificate(ours.ca).raw).digest('hex');
  const { port } = server.address() as AddressInfo;
  return { addresses: [address], port, fingerprint, joinToken: '' };
}

const enrol = async (token: ClusterToken) =>
  (await contactCluster(token)).api.post('/v1/enrolments', {});

describe('a joining machine', () => {
  it('asks the manager that answers', async () => {
    await enrol({ ...(await serve(ours)), addresses: ['127.0.0.2', address] });
    expect(paths).toEqual(['/healthz', '/v1/enrolments']);
  });

  it('sends no secret to another cluster', async () => {
    await expect(enrol(await serve(theirs))).rejects.toMatchObject({ code: 'wrong_cluster' });
    expect(paths).toEqual(['/healthz']);
  });

  it('sends no secret to a server that only shows the right root', async () => {
    const certificate = theirs.certificate.replace(theirs.ca, ours.ca);
    await expect(enrol(await serve({ ...theirs, certificate }))).rejects.toThrow();
    expect(paths).not.toContain('/v1/enrolments');
  });

  it.each([
    [3 * 3_600_000, '3 hours behind'],
    [-600_000, '10 minutes ahead of'],
  ])('names the clock if that of the manager is %d ms ahead', async (aheadMs, text) => {
    await expect(enrol(await serve(ours, aheadMs))).rejects.toThrow(text);
  });

  it('names a port that it cannot reach', async () => {
    const token = await serve(ours);
    const closed = { name: 'h2', address: '127.0.0.2', port: token.port };
    const text = `Cannot reach port ${token.port}/tcp of`;
    await expect(enrol({ ...token, addresses: [closed.address] })).rejects.toThrow(text);
    await expect(demandReachable([closed], address)).rejects.toThrow(text);
    expect(await demandReachable([closed, { ...closed, address }], address)).toEqual([
      `${text} h2 at 127.0.0.2 (connection refused)`,
    ]);
  });

  it('names a port at which no datagram arrives', async () => {
    const contact = await contactCluster(await serve(ours));
    const port = await freePort();
    const sender = createSocket('udp4');
    try {
      const send = async () => {
        sender.send(portProbeText, port, address);
        return {};
      };
      await demandDatagrams(contact, [port], send);
      await demandDatagrams(contact, [port], async (unprobedPorts) => ({ unprobedPorts }));
      const lost = demandDatagrams(contact, [port], async () => ({}));
      await expect(lost).rejects.toThrow(`port ${port}/udp of this machine`);
    } finally {
      sender.close();
    }
  });
});

it('takes a manager for running even if its secrets have been replaced since the backup', async () => {
  const { port } = await serve(theirs);
  expect(await managerAt({ id: 'h1', address }, port, theirs.ca)).toBe('verified');
  expect(await managerAt({ id: 'h1', address }, port, ours.ca)).toBe('unverified');
  expect(await managerAt({ id: 'h2', address }, port, theirs.ca)).toBeUndefined();
  expect(await managerAt({ id: 'h1', address: '127.0.0.2' }, port, ours.ca)).toBeUndefined();
});

it('lets managers reach each other that have each renewed an expired authority', async () => {
  const { secrets, access } = await createCluster(Date.now() - 3_700 * 86_400_000);
  const renew = (hostId: string) => {
    const setup = { host: { hostId, address, managers: [] }, access, manager: { secrets } };
    return withRenewedAuthority(setup as never, Date.now());
  };
  const [h1, h2] = [await renew('h1'), await renew('h2')];
  const token = await serve(h1.manager!.certificate);
  expect(await managerAt({ id: 'h1', address }, token.port, access.ca)).toBe('unverified');
  expect(await managerAt({ id: 'h1', address }, token.port, h2.access.ca)).toBe('verified');
  const fingerprint = createHash('sha256')
    .update(new X509Certificate(h1.access.ca).raw)
    .digest('hex');
  await enrol({ ...token, fingerprint });
  expect(paths).toContain('/v1/enrolments');
});

it('accepts the next authority beside a renewed one', async () => {
  const { secrets, access } = await createCluster(Date.now() - 3_700 * 86_400_000);
  const setup = { host: { hostId: 'h1', address, managers: [] }, access, manager: { secrets } };
  const renewed = await withRenewedAuthority(setup as never, Date.now());
  const { upcoming = [] } = await withStages(renewed.manager!.secrets, renewed.access, Date.now());
  const [, using] = upcoming;
  const { ca } = using!.access!;
  const { port } = await serve(
    await managerCertificate(using!, ca, { id: 'h1', address }, Date.now()),
  );
  for (const stage of upcoming)
    expect(await managerAt({ id: 'h1', address }, port, stage.access!.ca)).toBe('verified');
});

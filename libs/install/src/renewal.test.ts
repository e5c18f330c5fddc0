import { beforeAll, describe, expect, it } from '@jest/globals';
import { X509Certificate } from 'node:crypto';
import { createCluster } from './cluster-keys';
import { managerCertificate } from './manager-certificate';
import { defaultPorts } from './host-description';
import type { HostSetup } from './host-files';
import { renewed, withRenewedAuthority } from './renewal';

const nowMs = 1_800_000_000_000;
const dayMs = 86_400_000;
const h1 = { id: 'h1', address: '192.0.2.1' };
let setup: HostSetup & { manager: NonNullable<HostSetup['manager']> };

beforeAll(async () => {
  const { secrets, access } = await createCluster(nowMs);
  const certificate = await managerCertificate(secrets, access.ca, h1, nowMs);
  const host = { format: 1, hostId: 'h1', address: h1.address, clusterId: 'c1' } as const;
  const place = { role: 'manager' as const, managers: [h1], ports: defaultPorts };
  setup = { host: { ...host, ...place }, access, manager: { secrets, certificate } };
});

describe('the renewal of a manager', () => {
  it('changes nothing while all is valid', async () => {
    expect(await renewed(setup, nowMs + 300 * dayMs)).toEqual(setup);
  });

  it('keeps all certificates valid if the clock goes back, even to 1970', async () => {
    const { access, manager } = setup;
    const all = [access.ca, manager.secrets.issuer.certificate, manager.certificate.certificate];
    expect(all.map((pem) => Date.parse(new X509Certificate(pem).validFrom))).toEqual([0, 0, 0]);
    expect(await renewed(setup, 0)).toEqual(setup);
  });

  it.each([310, 500, -2])('gives a valid certificate after %i days', async (days) => {
    const atMs = nowMs + days * dayMs;
    const { manager } = await renewed(setup, atMs);
    const own = new X509Certificate(manager!.certificate.certificate);
    expect(Date.parse(own.validFrom)).toBeLessThan(atMs);
    expect(Date.parse(own.validTo)).toBeGreaterThan(atMs + 365 * dayMs);
    expect(own.checkIP(h1.address)).toBe(h1.address);
  });

  it('signs only the credentials again whose permissions have changed', async () => {
    const { secrets } = setup.manager;
    const signed = { ...secrets.signed, 'registry.creds': secrets.signed['ipam.creds']! };
    const outdated = { ...setup, manager: { ...setup.manager, secrets: { ...secrets, signed } } };
    const fresh = Object.entries((await renewed(outdated, nowMs)).manager!.secrets.signed);
    const changed = fresh.filter(([name, text]) => text !== signed[name as 'registry.creds']);
    expect(changed.map(([name]) => name)).toEqual(['registry.creds']);
  });
});

describe('the renewal of the authority', () => {
  it('is refused before the authority has expired', async () => {
    await expect(withRenewedAuthority(setup, nowMs + 3_600 * dayMs)).rejects.toThrow(
      'has not expired',
    );
  });

  it('can be repeated, and the upkeep keeps it', async () => {
    const atMs = nowMs + 3_700 * dayMs;
    const first = await withRenewedAuthority(setup, atMs);
    expect(Date.parse(new X509Certificate(first.access.ca).validTo)).toBeGreaterThan(
      atMs + 3_000 * dayMs,
    );
    expect(await renewed(first, atMs)).toEqual(first);
    expect(
      (await withRenewedAuthority({ ...first, manager: first.manager! }, atMs)).access,
    ).toEqual(first.access);
  });
});

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from '@jest/globals';
import { createAuthorityKeys } from '@skein/authority';
import { systemTime } from '@skein/machine';
import type { RegistryConfig } from '../registry.config';
import { hostSignerOf } from './host-signer';

const folder = mkdtempSync(join(tmpdir(), 'skein-signer-'));
afterAll(() => rmSync(folder, { recursive: true }));
const keys = createAuthorityKeys();

function signerWith(content: string) {
  const hostSigningKey = join(folder, 'hosts.nk');
  writeFileSync(hostSigningKey, content);
  return hostSignerOf({ hostSigningKey, natsAccount: 'A' } as RegistryConfig, systemTime);
}

describe('the key that signs hosts', () => {
  it('may be saved on Windows', () => {
    expect(signerWith(`\ufeff${keys.hosts}\r\n`)).toBeDefined();
  });

  it.each([
    ['missing', ''],
    ['truncated', keys.hosts.slice(0, -3)],
    ['that of a user', keys.users.join],
  ])('is refused at the start, not at the first join, if it is %s', (_, content) => {
    expect(() => signerWith(content)).toThrow(/^SKEIN_HOST_SIGNING_KEY: .* is not the signing key/);
  });
});

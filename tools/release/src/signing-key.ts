// The maintainer's key in gpg. Its secret part never leaves gpg, so it can be on a smartcard.

import { SkeinError } from '@skein/errors';
import type { Run } from './job';

export class SigningKey {
  private constructor(
    readonly fingerprint: string,
    private readonly run: Run,
  ) {}

  /** Throws `invalid_request` unless gpg has exactly one secret key of this name. */
  static async find(name: string, run: Run): Promise<SigningKey> {
    const listed = await run('gpg', ['--with-colons', '--list-secret-keys', '--', name]).catch(
      (thrown: unknown) => {
        throw new SkeinError(
          'invalid_request',
          `Key '${name}' not found: ${SkeinError.from(thrown).message}`,
          { field: 'key' },
        );
      },
    );
    const [first, ...others] = listed.matchAll(/^sec:.*\nfpr:+(\w+):/gm);
    if (first?.[1] !== undefined && others.length === 0) return new SigningKey(first[1], run);
    const message = `gpg has several secret keys for '${name}': give the fingerprint of one`;
    throw new SkeinError('invalid_request', message, { field: 'key' });
  }

  /** In the binary form, which apt and gpgv read. */
  async exportPublicKey(to: string): Promise<void> {
    const minimal = ['--export-options', 'export-minimal'];
    await this.run('gpg', ['--yes', '--output', to, ...minimal, '--export', this.fingerprint]);
  }

  async sign(how: '--clearsign' | '--detach-sign', file: string, to: string): Promise<void> {
    const signer = ['--local-user', this.fingerprint, '--digest-algo', 'SHA512'];
    await this.run('gpg', ['--yes', '--output', to, ...signer, how, file]);
  }
}

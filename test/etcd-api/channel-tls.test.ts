// TLS to a member of etcd that is given by its IP address.

import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import { isIP, type AddressInfo } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { expect, it } from '@jest/globals';
import { createCertificateAuthority, createServerCertificate } from '@skein/authority';
import { grpcChannels } from '@skein/store-etcd';

const same = (bytes: Buffer): Buffer => bytes;
const method = { path: '/test/Call', requestSerialize: same, responseDeserialize: same };

/** Calls a server whose certificate has this name. Returns the server name that was sent. */
async function call(name: string): Promise<string> {
  const authority = await createCertificateAuthority(Date.now());
  const own = await createServerCertificate(authority, { names: [name], nowMs: Date.now() });
  let sent = '';
  const server = createSecureServer(
    { cert: own.certificate, key: own.key },
    (request, response) => {
      sent = String((request.socket as TLSSocket & { servername: string }).servername);
      response.addTrailers({ 'grpc-status': '0' });
      response.end(Buffer.alloc(5));
    },
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const channel = grpcChannels({ ca: Buffer.from(authority.certificate) })(`127.0.0.1:${port}`);
  try {
    await channel.call(method, Buffer.alloc(0), {}, 10_000);
    return sent;
  } finally {
    channel.close();
    server.close();
  }
}

it('does not send the address as the server name, which Node 26 refuses', async () => {
  expect(isIP(await call('127.0.0.1'))).toBe(0);
});

it.each(['127.0.0.2', 'etcd.invalid'])('refuses a certificate for %s', async (name) => {
  await expect(call(name)).rejects.toThrow(/does not match/);
});

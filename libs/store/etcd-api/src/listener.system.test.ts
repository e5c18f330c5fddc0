// gRPC and JSON share a port, also over TLS.

import { createServer } from 'node:http';
import { request } from 'node:https';
import { credentials, Server, ServerCredentials } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { createCertificateAuthority, createServerCertificate } from '@skein/authority';
import { ClusterClient, ClusterService, MemberListRequest } from '@skein/etcd-protocol';
import { Listener } from './listener';

const server = new Server();
const json = createServer((_, response) => response.end('JSON'));
let listener: Listener;
let port: number;
let ca: Buffer;

beforeAll(async () => {
  const nowMs = Date.now();
  const authority = await createCertificateAuthority(nowMs);
  const { certificate, key } = await createServerCertificate(authority, {
    names: ['localhost'],
    nowMs,
  });
  ca = Buffer.from(authority.certificate);
  server.addService(ClusterService, {
    memberList: (_: unknown, answer: (error: null, response: object) => void) =>
      answer(null, { members: [] }),
  });
  listener = new Listener(
    server.createConnectionInjector(ServerCredentials.createInsecure()),
    json,
  );
  const tls = { cert: Buffer.from(certificate), key: Buffer.from(key) };
  port = await listener.listen({ address: '127.0.0.1', port: 0, tls });
});

afterAll(() => {
  listener.close();
  server.forceShutdown();
});

it('answers gRPC and JSON over TLS on one port', async () => {
  const client = new ClusterClient(`localhost:${port}`, credentials.createSsl(ca));
  const members = new Promise((resolve, reject) => {
    client.memberList(MemberListRequest.fromPartial({}), (error, response) =>
      error === null ? resolve(response.members) : reject(error),
    );
  });
  expect(await members).toEqual([]);
  client.close();
  const text = new Promise((resolve, reject) => {
    const asked = request({ host: 'localhost', port, ca, agent: false }, (response) =>
      response.on('data', (data: Buffer) => resolve(data.toString())),
    );
    asked.on('error', reject).end();
  });
  expect(await text).toBe('JSON');
});

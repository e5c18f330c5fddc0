import { credentials, Server, ServerCredentials } from '@grpc/grpc-js';
import { expect, test } from '@jest/globals';
import { KVClient, KVService, PutRequest, PutResponse } from './index';

test('a generated client and server exchange bytes and 64-bit integers unchanged', async () => {
  const server = new Server();
  let received: PutRequest | undefined;
  server.addService(KVService, {
    put: (
      call: { request: PutRequest },
      answer: (error: null, response: PutResponse) => void,
    ): void => {
      received = call.request;
      const prevKv = { key: call.request.key, lease: call.request.lease };
      answer(null, PutResponse.fromPartial({ prevKv }));
    },
  });
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  const client = new KVClient(`127.0.0.1:${port}`, credentials.createInsecure());
  try {
    const key = Buffer.from([0, 0xff, 0x80]);
    const lease = 9_223_372_036_854_775_807n;
    const response = await new Promise<PutResponse>((resolve, reject) => {
      client.put(PutRequest.fromPartial({ key, lease }), (error, answer) =>
        error === null ? resolve(answer) : reject(error),
      );
    });
    expect(received?.key).toEqual(key);
    expect(response.prevKv).toMatchObject({ key, lease });
  } finally {
    client.close();
    server.forceShutdown();
  }
});

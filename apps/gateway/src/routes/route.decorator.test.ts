import { expect, it } from '@jest/globals';
import * as z from 'zod';
import { parametersOf } from './path-parameters';
import type { Body, Params } from './route';
import { ApiController, fastifyPath, Route, routesOf } from './route.decorator';

const params = z.strictObject({ name: z.string() });
const reply = z.object({ length: z.int() });
const options = { summary: '', role: 'viewer', params, returns: '', reply, example: {} } as const;

// The type check fails if one of the expected errors is missing.
@ApiController('names')
class NamesController {
  @Route('GET', '/v1/names/{name}', options)
  measure({ params: { name } }: Params<typeof params>) {
    return this.reply(name);
  }

  // @ts-expect-error The result does not fit the schema of the reply.
  @Route('GET', '/v1/wrong-reply/{name}', options)
  wrongReply() {
    return Promise.resolve({ length: 'long' });
  }

  // @ts-expect-error The route has no body.
  @Route('POST', '/v1/wrong-input/{name}', options)
  wrongInput({ body }: Body<typeof params>) {
    return this.reply(body.name);
  }

  // @ts-expect-error The reply has no revision.
  @Route('GET', '/v1/wrong-etag/{name}', { ...options, hasEtag: true })
  wrongEtag() {
    return this.reply('');
  }

  private reply(name: string): z.output<typeof reply> {
    return { length: name.length };
  }
}

it('lists the routes of a controller in order, named after their methods', () => {
  expect(routesOf(NamesController)).toMatchObject([
    { operation: 'measure', method: 'GET', path: '/v1/names/{name}', tag: 'names', status: 200 },
    { operation: 'wrongReply' },
    { operation: 'wrongInput' },
    { operation: 'wrongEtag' },
  ]);
});

it('takes the schema and the error of a resource from the path', () => {
  const { params: schema, errors } = parametersOf('/v1/networks/{network}/services/{service}');
  expect(errors).toEqual(['network_not_found', 'service_not_found']);
  expect(schema.safeParse({ network: 'web', service: 'api' }).success).toBe(true);
  expect(schema.safeParse({ network: 'web', service: '' }).success).toBe(false);
  expect(() => parametersOf('/v1/names/{name}')).toThrow('no schema for {name}');
});

it('distinguishes a colon in the path from a parameter', () => {
  expect(fastifyPath('/v1/networks/{network}/endpoints:batch')).toBe(
    '/v1/networks/:network/endpoints::batch',
  );
  expect(fastifyPath('/v1/leases/{lease}:keepalive')).toBe('/v1/leases/:lease([^]+)::keepalive');
});

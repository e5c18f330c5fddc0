import { describe, expect, it } from '@jest/globals';
import type { z } from 'zod';
import { endpointNameSchema, newEndpointNameSchema, newNetworkNameSchema } from './names';

const read = (schema: z.ZodType<string>, text: string) => {
  const { data, error } = schema.safeParse(text);
  return data ?? error?.issues[0]?.message ?? '';
};

describe('the name of a new endpoint', () => {
  it.each([
    ['my_db', 'my_db'],
    ['Pay_API', 'pay_api'],
    [' Proj_web.1\r\n', 'proj_web.1'],
    ['_etcd-server._tcp.shop', '_etcd-server._tcp.shop'],
    ['0123456789ab', '0123456789ab'],
    // Outside the form or range of an IPv4 address, so the C library looks them up.
    ['123456789012', '123456789012'],
    ['08', '08'],
    ['256.1', '256.1'],
    ['1.2.3.4.5', '1.2.3.4.5'],
    ['1.web', '1.web'],
  ])('may be %j', (text, name) => {
    expect(read(newEndpointNameSchema, text)).toBe(name);
  });

  it.each([
    ['10', "'10' would be read as an IPv4 address: add a letter, such as 'c-10'"],
    ['1.2', 'would be read as an IPv4 address'],
    ['0x7F.1', 'would be read as an IPv4 address'],
    ['010.0.0.1', 'would be read as an IPv4 address'],
    ['4294967295', 'would be read as an IPv4 address'],
    ['localhost', 'always resolves to the local machine'],
    ['db.LocalHost', 'always resolves to the local machine'],
    ['-x', "starts with '-'"],
    ['', 'expected a–z'],
    ['a b', 'expected a–z'],
    ['a..b', 'expected a–z'],
    ['a'.repeat(64), 'at most 63 characters'],
    ['ä', 'expected a–z'],
  ])('may not be %j', (text, reason) => {
    expect(read(newEndpointNameSchema, text)).toContain(reason);
  });

  it('is not checked when a stored record is read', () => {
    for (const stored of ['10', '1-2', 'localhost']) {
      expect(read(endpointNameSchema, stored)).toBe(stored);
    }
  });
});

describe('the name of a new network', () => {
  it.each([
    ['Web', 'web'],
    ['10', "'10' is a number"],
    ['0x7f', "'0x7f' is a number"],
    ['localhost', 'always resolves to the local machine'],
    ['my_net', 'expected a–z 0–9 -'],
  ])('%j: %s', (text, expected) => {
    expect(read(newNetworkNameSchema, text)).toContain(expected);
  });
});

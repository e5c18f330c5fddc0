import { describe, expect, it } from '@jest/globals';
import * as z from 'zod';
import {
  commaList,
  commonSchema,
  ConfigurationError,
  environmentName,
  parseConfiguration,
  unknownSettings,
  wholeNumber,
} from './configuration';

const schema = z.object({
  dataDir: z.string(),
  maxHosts: wholeNumber({ min: 1, max: 10 }).default(5),
  peers: commaList(),
});

describe('configuration', () => {
  it.each([
    ['dataDir', 'SKEIN_DATA_DIR'],
    ['natsUrl', 'SKEIN_NATS_URL'],
    ['SKEIN_AS_IT_IS', 'SKEIN_AS_IT_IS'],
  ])('reads %s from %s', (field, variable) => expect(environmentName(field)).toBe(variable));

  it('is parsed, completed with defaults and frozen', () => {
    const environment = {
      SKEIN_DATA_DIR: '/var/lib/skein',
      SKEIN_PEERS: 'a, b,',
      SKEIN_MAX_HOSTS: '',
    };
    const config = parseConfiguration(schema, environment);
    expect(config).toEqual({ dataDir: '/var/lib/skein', maxHosts: 5, peers: ['a', 'b'] });
    expect(Object.isFrozen(config)).toBe(true);
  });

  it('reports all errors at once, with the names of their variables', () => {
    const parse = (): unknown => parseConfiguration(schema, { SKEIN_MAX_HOSTS: '11' });
    expect(parse).toThrow(ConfigurationError);
    expect(parse).toThrow(
      /2 fault\(s\)[^]*SKEIN_DATA_DIR: missing[^]*SKEIN_MAX_HOSTS: expected 1 to 10/,
    );
  });

  it('accepts quotes, spaces and line ends around values', () => {
    const environment = {
      SKEIN_DATA_DIR: '"/var/lib/skein"\r',
      SKEIN_PEERS: " 'a', b \n",
      SKEIN_MAX_HOSTS: "'7' ",
    };
    const read = { dataDir: '/var/lib/skein', maxHosts: 7, peers: ['a', 'b'] };
    expect(parseConfiguration(schema, environment)).toEqual(read);
    const common = {
      SKEIN_LOG_LEVEL: 'WARN',
      SKEIN_CHECK_REPLIES: 'True',
      SKEIN_NATS_URL: 'a, b,',
    };
    const known = { logLevel: 'warn', checkReplies: true, natsUrl: ['a', 'b'] };
    expect(parseConfiguration(commonSchema, common)).toMatchObject(known);
  });

  it('names a variable that no program knows, without its value', () => {
    const environment = { SKEIN_LOG_LEVL: 'debug', SKEIN_VTEP: '192.0.2.1', PATH: '/bin' };
    expect(unknownSettings(z.object({}), environment)).toEqual(['SKEIN_LOG_LEVL: unknown']);
    expect(unknownSettings(z.object({ logLevl: z.string() }), environment)).toEqual([]);
  });

  it('keeps a password unchanged except for its line end', () => {
    const { natsPassword } = parseConfiguration(commonSchema, { SKEIN_NATS_PASSWORD: ' "a" \r\n' });
    expect(natsPassword).toBe(' "a" ');
  });

  it.each(['1.5', 'ten', '0x1', ''])('rejects %j as a whole number', (text) =>
    expect(wholeNumber({ min: 0, max: 99 }).safeParse(text).success).toBe(false),
  );

  it('has defaults for the settings of every service', () => {
    expect(parseConfiguration(commonSchema, {})).toEqual({
      natsListed: true,
      natsUrl: ['nats://127.0.0.1:4222'],
      natsConnectTimeoutMs: 30_000,
      checkReplies: false,
      logLevel: 'info',
      exitWithParent: false,
      metricsAddress: '127.0.0.1',
      OTEL_SDK_DISABLED: false,
      OTEL_TRACES_EXPORTER: 'otlp',
      OTEL_TRACES_SAMPLER: 'parentbased_always_on',
      OTEL_EXPORTER_OTLP_PROTOCOL: 'http/protobuf',
    });
  });
});

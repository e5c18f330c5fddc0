import { describe, expect, it } from '@jest/globals';
import { commonSchema, ignoredSettings, parseConfiguration } from './configuration';
import { collectorOf } from './traces';

const collector = 'http://c/v1/traces';

describe('the collector of traces', () => {
  it.each([
    [{}, undefined],
    [{ OTEL_EXPORTER_OTLP_ENDPOINT: '' }, undefined],
    [{ OTEL_EXPORTER_OTLP_ENDPOINT: 'http://c:4318' }, 'http://c:4318/v1/traces'],
    [{ OTEL_EXPORTER_OTLP_ENDPOINT: 'https://c/otlp/' }, 'https://c/otlp/v1/traces'],
    [{ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'http://c/in' }, 'http://c/in'],
    [
      {
        OTEL_EXPORTER_OTLP_ENDPOINT: 'http://c:4318',
        OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'http://t/in',
      },
      'http://t/in',
    ],
    [{ OTEL_EXPORTER_OTLP_ENDPOINT: 'http://c', OTEL_SDK_DISABLED: 'true' }, undefined],
    [{ OTEL_EXPORTER_OTLP_ENDPOINT: 'http://c', OTEL_TRACES_EXPORTER: 'none' }, undefined],
  ])('for %j is %s', (environment, collector) => {
    expect(collectorOf(parseConfiguration(commonSchema, environment))).toBe(collector);
  });

  it.each([
    [{ OTEL_EXPORTER_OTLP_ENDPOINT: 'c:4318' }, undefined],
    [{ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'nowhere' }, undefined],
    [{ OTEL_TRACES_SAMPLER: 'sometimes' }, undefined],
    [{ OTEL_TRACES_EXPORTER: 'console', OTEL_EXPORTER_OTLP_ENDPOINT: 'http://c' }, collector],
    [{ OTEL_SDK_DISABLED: '1', OTEL_EXPORTER_OTLP_ENDPOINT: 'http://c' }, collector],
    [{ OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc', OTEL_EXPORTER_OTLP_ENDPOINT: 'http://c' }, collector],
  ])('for %j is %s, with a warning', (environment, url) => {
    const [name = ''] = Object.keys(environment);
    expect(collectorOf(parseConfiguration(commonSchema, environment))).toBe(url);
    expect(ignoredSettings(commonSchema, environment)).toEqual([expect.stringContaining(name)]);
  });

  it('is configured with values in any letter case', () => {
    const environment = { OTEL_TRACES_SAMPLER: 'Always_On', OTEL_TRACES_EXPORTER: 'NONE' };
    expect(parseConfiguration(commonSchema, environment)).toMatchObject({
      OTEL_TRACES_SAMPLER: 'always_on',
      OTEL_TRACES_EXPORTER: 'none',
    });
    expect(ignoredSettings(commonSchema, environment)).toEqual([]);
  });
});

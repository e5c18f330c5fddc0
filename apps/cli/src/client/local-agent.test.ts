import { expect, it } from '@jest/globals';
import { lastError } from './local-agent';

it('gives the error of a crash without its stack trace', () => {
  const log = `node:internal/modules/cjs/loader:1424
  throw err;
  ^

Error: Cannot find module '/usr/lib/skein/dist/resolver.js'
    at Module._load (node:internal/modules/cjs/loader:1226:37)
    at node:internal/main/run_main_module:33:47 {
  code: 'MODULE_NOT_FOUND',
}
`;
  expect(lastError(log)?.text).toBe("Error: Cannot find module '/usr/lib/skein/dist/resolver.js'");
});

it('gives only the faults of the last start', () => {
  const heading = 'The configuration has 1 fault(s):';
  const log = [heading, 'SKEIN_VTEP: …', heading, 'SKEIN_GOSSIP_PORT: …'].join('\n');
  expect(lastError(log)?.text).toBe(`${heading} SKEIN_GOSSIP_PORT: …`);
});

// The process of a CommandHost: for each message from its parent it runs the CLI again from its main module, and answers with the exit code
// and the output.

import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const require = createRequire(import.meta.url);
const [, , program] = process.argv;
const { href } = pathToFileURL(program);
let printed = { stdout: '', stderr: '' };
let count = 0;

for (const name of ['stdout', 'stderr']) {
  // Each command adds its own error listeners.
  process[name].setMaxListeners(0);
  process[name].write = (chunk, ...rest) => {
    printed[name] += Buffer.from(chunk).toString();
    rest.find((each) => typeof each === 'function')?.();
    return true;
  };
}
process.setMaxListeners(0);

process.on('message', async ({ args, env }) => {
  printed = { stdout: '', stderr: '' };
  process.argv = [process.execPath, program, ...args];
  process.env = env;
  process.exitCode = undefined;
  count += 1;
  delete require.cache[require.resolve(program)];
  const { finished } = await import(`${href}?${count}`);
  await finished;
  process.send({ code: process.exitCode ?? 0, ...printed });
});

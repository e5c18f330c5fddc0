// The lint rules that keep all input in one reader, all output in one writer, all replies in one transport and all folders free of
// circles, run with the repository's own configuration.

import { execFileSync } from 'node:child_process';
import { describe, expect, it } from '@jest/globals';

const root = new URL('../..', import.meta.url).pathname;
const [reader, writer] = ['skein/one-reader', 'skein/one-writer'];
const fileWriter = 'skein/one-file-writer';
const circles = 'folders/no-circles';
const syntax = 'no-restricted-syntax';
const command = 'apps/cli/src/network/planted.ts';

/** File, code, and the rule that refuses it. */
const planted: [string, string, string | null][] = [
  [command, "import { readFileSync } from 'node:fs';", reader],
  [command, "import { readFile as load } from 'fs/promises';", reader],
  [command, "import { createReadStream } from 'node:fs';", reader],
  [command, "import * as fs from 'node:fs';", reader],
  [command, "import fs from 'node:fs/promises';", reader],
  [command, "export { readFileSync } from 'node:fs';", reader],
  [command, "const { readFileSync } = await import('node:fs');", reader],
  [command, "require('node:fs');", reader],
  [command, '(await open(path)).readFile();', reader],
  [command, 'text(process.stdin);', reader],
  [command, 'process.stdout.write(name);', writer],
  [command, "globalThis.process['stderr'].write(name);", writer],
  [command, 'const { stderr } = process;', writer],
  [command, "import { stdout } from 'node:process';", writer],
  [command, 'console.log(name);', writer],
  [command, 'writeSync(1, name);', writer],
  [command, "writeFileSync('/dev/stdout', name);", writer],
  [command, "import { styleText } from 'node:util';", writer],
  ['apps/host-agent/src/planted.ts', "import { readFileSync } from 'node:fs';", reader],
  ['libs/store/store-etcd/src/planted.ts', "import { readFileSync } from 'node:fs';", reader],
  ['libs/platform/machine/src/files/planted.ts', 'console.error(name);', writer],
  ['apps/ipam/src/planted.ts', 'this.#messenger.serve(one, handler);', syntax],
  ['lab/bench/src/planted.ts', 'server.serve(putContract, handler);', syntax],
  [command, "import '../service/service';", circles],
  [command, "await import('../service/service');", circles],
  [command, "import '../client/api';", null],
  [command, "import { writeFileSync } from 'node:fs'; writeFileSync(path, text);", fileWriter],
  [command, "import { rename as move } from 'node:fs/promises'; await move(from, to);", fileWriter],
  [command, "import { appendFile } from 'node:fs'; promisify(appendFile);", fileWriter],
  [command, "import { createWriteStream } from 'node:fs'; createWriteStream(path);", fileWriter],
  [command, "import { copyFileSync } from 'node:fs'; copyFileSync(from, to);", fileWriter],
  [command, "import { openSync } from 'node:fs'; openSync(path, 'w');", fileWriter],
  [command, "import { open } from 'node:fs/promises'; await open(path, flags);", fileWriter],
  ['libs/install/src/planted.ts', "export { renameSync } from 'fs';", fileWriter],
  [command, "import { openSync, rmSync } from 'node:fs'; openSync(path, 'r'); rmSync(path);", null],
  [command, 'writeSync(file, text); child.stdout.pipe(log); process.stdin.isTTY;', null],
  ['libs/platform/machine/src/files/planted.ts', "import { readFileSync } from 'node:fs';", null],
];

// In its own process, because Jest can't load the configuration. Without types, which these rules don't need.
const script = `
  import { ESLint } from 'eslint';
  const eslint = new ESLint({
    ruleFilter: ({ ruleId }) => ruleId.startsWith('skein/') || ['${syntax}', '${circles}'].includes(ruleId),
    overrideConfig: { languageOptions: { parserOptions: { projectService: false } } },
  });
  const found = [];
  for (const [filePath, code] of JSON.parse(process.argv[1])) {
    const [{ messages }] = await eslint.lintText(code, { filePath });
    found.push([...new Set(messages.map(({ ruleId, message }) => ruleId ?? message))]);
  }
  console.log(JSON.stringify(found));`;
const args = ['--input-type=module', '--eval', script, JSON.stringify(planted)];
const found = JSON.parse(
  execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' }),
) as string[][];

describe('lint', () => {
  it.each(planted.map((row, at) => [...row, found[at]] as const))(
    'in %s, for %s, reports %s',
    (_file, _code, rule, reported) => expect(reported).toEqual(rule === null ? [] : [rule]),
  );
});

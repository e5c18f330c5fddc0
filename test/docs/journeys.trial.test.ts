// Documents whose reader starts a cluster: runs all commands from the first to the last in a new clone and checks their output. The test
// first creates the situation that a runbook is for.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { blocksOf, type Command } from './code-blocks';
import { DocumentShell, type Typed } from './document-shell';

let reader: DocumentShell;

beforeEach(async () => {
  reader = await DocumentShell.clone();
});

afterEach(() => reader.close());

async function follow(commands: readonly Command[]): Promise<void> {
  for (const { text, asks, fails, shows } of commands) {
    const { code, said } = await reader.type(text, { agrees: asks });
    expect({ text, fails: code !== 0, said }).toEqual({
      text,
      fails,
      said: expect.stringContaining(shows),
    });
  }
}

async function typed(line: string): Promise<Typed> {
  const done = await reader.type(line);
  expect({ line, ...done }).toMatchObject({ line, code: 0 });
  return done;
}

function blocks(document: string, atLeast: number): Command[][] {
  const found = blocksOf(document, 'own');
  expect(found.flat().length).toBeGreaterThanOrEqual(atLeast);
  return found;
}

describe('docs/guides/local-cluster.md', () => {
  it('works from up to down, with the expected output and events', async () => {
    const [up = [], ...rest] = blocks('docs/guides/local-cluster.md', 20);
    await follow(up);
    const watching = await reader.watch('./skein events --follow');
    await follow(rest.slice(0, -1).flat());
    const happened = await watching.interrupt();
    await follow(rest.slice(-1).flat());
    expect(happened).toContain('network.created');
    expect(happened).toMatch(/endpoint\.attached .*name=b/);
  });
});

describe('docs/concepts/consensus.md', () => {
  it('carries traffic without a majority, and attaches only with one', async () => {
    await follow(blocks('docs/concepts/consensus.md', 15).flat());
  });
});

describe('docs/guides/without-init.md', () => {
  it('restores a local cluster from a backup, and creates a data directory for another host', async () => {
    const [local = [], elsewhere = []] = blocks('docs/guides/without-init.md', 10);
    await typed('./skein up');
    await typed('skein kv put kept yes');
    await typed('skein cluster backup monday.skein-backup');
    await typed('skein kv put wrong yes');
    await follow(local);
    expect((await typed('skein kv get kept')).said).toBe('yes\n');
    expect((await reader.type('skein kv get wrong')).code).toBe(3);
    await typed('skein kv put after yes');
    await follow(
      elsewhere.map((command) => ({
        ...command,
        text: command.text.replace('/var/lib/skein', 'another-host'),
      })),
    );
  });
});

describe('docs/runbooks/lost-quorum.md', () => {
  it('turns the only remaining manager into three again, with all committed data', async () => {
    await typed('./skein up');
    await typed('skein kv put kept yes');
    const { control } = await reader.cluster();
    for (const id of ['m1', 'm3']) await control.call('kill', { process: `consensus-${id}` });
    control.close();
    const { code, said } = await reader.type('skein kv put refused yes');
    expect({ code, said }).not.toMatchObject({ code: 0 });
    await follow(blocks('docs/runbooks/lost-quorum.md', 4).flat());
    const [, , newMembers = []] = blocks('docs/guides/without-init.md', 10);
    await follow(newMembers);
    expect((await typed('skein kv get kept')).said).toBe('yes\n');
    await typed('skein kv put after yes');
  });
});

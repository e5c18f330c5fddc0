// Runs the commands of documents on a running cluster and checks that they show what the document says.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { runnableBlocks } from './code-blocks';
import { DocumentShell } from './document-shell';
import { natsFollow, natsRequest } from './nats-command';

let stack: Stack;

beforeAll(async () => {
  stack = await Stack.start();
});

afterAll(() => stack?.stop());

const promised = (comment: string): string[] =>
  comment
    .split(',')
    .map((word) => word.trim())
    .filter((word) => word !== '');

describe('docs/reference/nats.md', () => {
  const blocks = runnableBlocks('docs/reference/nats.md');

  it('contains commands to run', () => {
    expect(blocks.flat().length).toBeGreaterThanOrEqual(15);
  });

  it.each(blocks.map((commands) => [commands[0]?.text ?? '', commands] as const))(
    'the block that begins with: %s',
    async (_, commands) => {
      const followed: { subject: string; bodies: Record<string, unknown>[]; comment: string }[] =
        [];
      for (const { text, comment, isInBackground } of commands) {
        if (isInBackground) {
          followed.push({ ...natsFollow(stack.nats, text), comment });
          await stack.nats.flush();
          continue;
        }
        const answer = await natsRequest(stack.nats, text);
        if (!comment.startsWith('error')) expect(answer).not.toMatch(/^error /);
        for (const word of promised(comment))
          expect([text, answer]).toEqual([text, expect.stringContaining(word)]);
      }
      const silent = async () =>
        followed.filter(({ bodies }) => bodies.length === 0).map(({ subject }) => subject);
      await eventually(async () => expect(await silent()).toEqual([]), 20_000);
      for (const { comment, bodies } of followed) {
        for (const word of promised(comment)) expect(bodies[0]).toHaveProperty(word);
      }
    },
  );
});

describe.each([
  'docs/guides/local-cluster.md',
  'docs/guides/access.md',
  'docs/guides/networks.md',
  'docs/runbooks/backup.md',
  'docs/runbooks/upgrade.md',
  'docs/runbooks/join-a-host.md',
  'docs/guides/without-init.md',
])('%s', (document) => {
  let shell: DocumentShell;
  beforeAll(() => {
    shell = DocumentShell.open(stack.cluster);
  });
  afterAll(() => shell?.close());

  const commands = runnableBlocks(document).flat();
  it('contains commands to run', () => expect(commands).not.toEqual([]));

  it.each(commands.map(({ text, asks }) => [text, asks] as const))('%s', async (text, agrees) => {
    const { code, said } = await shell.type(text, { agrees });
    expect({ text, code, said }).toEqual({ text, code: 0, said });
  });
});

import { expect, it } from '@jest/globals';
import type { CopiedFile } from './copied-files';
import { fileChanges, filesFor } from './file-changes';
import { modelOf, root } from '../../test/sample-project';

const fileOf = (hash: string, kind: CopiedFile['kind'] = 'plain'): CopiedFile => ({
  path: 'file',
  source: '',
  mode: 0o644,
  hash,
  kind,
});

// The versions of one file: here, on the host, and as Skein has written it.
it.each<[CopiedFile | undefined, string | undefined, string | undefined, string[]]>([
  [fileOf('a'), undefined, undefined, ['written']],
  [fileOf('a'), 'a', 'a', []],
  [fileOf('b'), 'a', 'a', ['written']],
  [fileOf('a'), 'a', undefined, ['withOtherMode']],
  [fileOf('a'), 'theirs', undefined, ['written', 'conflicts']],
  [fileOf('b'), 'theirs', 'a', ['written', 'conflicts']],
  [fileOf('a'), 'theirs', 'a', ['kept']],
  [fileOf('a', 'input'), 'theirs', 'a', ['written', 'conflicts']],
  [fileOf('a'), 'folder', undefined, ['written', 'conflicts']],
  [undefined, 'a', 'a', ['deleted']],
  [undefined, 'theirs', 'a', []],
  [undefined, 'theirs', undefined, []],
])('%j, with %s on the host and %s noted, is %j', (here, found, noted, expected) => {
  const { notes: _, ...changes } = fileChanges(
    here ? [here] : [],
    new Set(here ? ['file'] : []),
    new Map(found ? [['file', found]] : []),
    noted ? { file: { hash: noted, mode: 0o644 } } : {},
  );
  expect(Object.entries(changes).flatMap(([kind, files]) => (files[0] ? kind : []))).toEqual(
    expected,
  );
});

it('gives a secret only to the hosts that use it, and closes it in an open folder', () => {
  const secrets = { key: { file: `${root}/file` } };
  const model = modelOf({ db: { secrets: [{ source: 'key' }] }, web: {} }, { secrets });
  const modesFor = (name: string, mode: number): number[] => {
    const services = model.services.filter((service) => service.name === name);
    const owner = { uid: 0, gid: 0, mode };
    return filesFor(model, services, [fileOf('a', 'secret')], { owner }).map((file) => file.mode);
  };
  expect([modesFor('web', 0o700), modesFor('db', 0o700), modesFor('db', 0o755)]).toEqual([
    [],
    [0o644],
    [0o600],
  ]);
});

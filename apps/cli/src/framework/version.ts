// `skein --version`: the version for bug reports, and the data format, which determines whether releases can read each other's data. The
// first word is only the version, for scripts.

import { buildInfo, dataFormat } from '@skein/machine';
import { Output } from '@skein/cli-output';

export function printVersion(json: boolean): void {
  const { version, commit, modified } = buildInfo;
  const facts = { version, commit, modified, dataFormat };
  new Output(json).show(facts, () => {
    const changes = modified ? ' with local changes' : '';
    const built = commit === null ? 'built without git' : `commit ${commit}${changes}`;
    return `${version} (${built}, data format ${dataFormat})`;
  });
}

// The client that commands of the CLI use, for tests that call their code with a real cluster.

import type { Stack } from '@skein/harness';
import { Api } from '../../apps/cli/src/client/api';

export function apiOf({ cluster }: Stack): Api {
  return new Api({ url: cluster.url, token: cluster.token, source: 'the test' });
}

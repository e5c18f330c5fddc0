// The client that commands of the CLI use, for tests that call their code with a real cluster.

import { Api } from '../../apps/cli/src/client/api';
import type { Stack } from './stack';

export function apiOf({ cluster }: Stack): Api {
  return new Api({ url: cluster.url, token: cluster.token, source: 'the test' });
}

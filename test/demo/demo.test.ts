// Runs alone: it checks the whole machine for leftovers.

import { it } from '@jest/globals';
import { readmeBlock, wordsOf } from '../docs/code-blocks';
import { runDemos } from './demo-run';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

const [demo] = readmeBlock('./skein demo');

it('the demo of the README runs on the real kernel, and leaves nothing behind', () =>
  runDemos(wordsOf(demo.text).slice(2)));

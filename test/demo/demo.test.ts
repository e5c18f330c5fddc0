// Runs alone: it checks the whole machine for leftovers.

import { it } from '@jest/globals';
import { runDemos } from './demo-run';

it('the demo runs on the real kernel, and leaves nothing behind', () => runDemos([]));

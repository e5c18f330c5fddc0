// Runs the service in a process of its own.

import { consensus } from './service';

void consensus.run();

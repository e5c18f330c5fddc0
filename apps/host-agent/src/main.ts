// Runs the service in a process of its own.

import { hostAgent } from './service';

void hostAgent.run();

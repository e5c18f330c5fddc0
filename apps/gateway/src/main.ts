// Runs the service in a process of its own.

import { gateway } from './service';

void gateway.run();

// Runs the service in a process of its own.

import { registry } from './service';

void registry.run();

// Runs the service in a process of its own.

import { ipam } from './service';

void ipam.run();

// The unchanged agent program, bundled for the kernel tests.

import '../../../apps/host-agent/src/main';

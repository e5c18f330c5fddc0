// The unchanged resolver program, bundled for the kernel tests.

import '../../apps/host-agent/src/names/resolver-main';

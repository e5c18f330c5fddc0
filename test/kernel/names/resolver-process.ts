// The unchanged resolver program, bundled for the kernel tests.

import '../../../libs/host/resolver/src/resolver-main';

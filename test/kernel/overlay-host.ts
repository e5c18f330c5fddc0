// The program of a `HostProcess`. It gets a share to program over Node's IPC, or 'check'.

import type { OverlayShare } from '@skein/vxlan';
import { ReconciledHost } from './reconciled-host';

const [, , self = '', vtep = '', port = '4789', netnsPrefix = `sk-${self}-`] = process.argv;
const host = new ReconciledHost({ self, vtep, vxlanPort: Number(port), netnsPrefix });

process.on('message', (request: OverlayShare | 'check') => {
  (request === 'check' ? host.check() : host.program(request)).then(
    (outcome) => process.send?.({ outcome }),
    (thrown: Error) => process.send?.({ fault: thrown.stack }),
  );
});

// Checks that `skein firewall open` opens a port of Skein that the host closes, and no other port.

import { advised } from '@skein/advice';
import { demandEqual } from '../checks';
import { lanAddress, privatePort } from './places';
import type { Row } from './rows';
import type { Site } from './table';

const gatewayPort = 8480;
const inOwnChain = `nft 'table inet closed { chain input { type filter hook input priority 5
  iifname "lan0" meta l4proto tcp drop; }; }'`;

export async function openOwnPorts(site: Site, row: Row, printedByInit: string): Promise<string> {
  const demandOpen = async (when: string, ...wanted: number[]): Promise<void> => {
    const targets = [gatewayPort, privatePort].map((port) => ({ address: lanAddress, port }));
    const answers = await site.fetch('/run/netns/neighbor', targets);
    const open = targets.flatMap(({ port }, at) => (answers[at]?.isConnected ? port : []));
    demandEqual(`the open ports ${when}`, open.join(), wanted.join());
  };
  if (row.adviceOfInit !== undefined) {
    await demandOpen('after init');
    await site.on(advised(row.adviceOfInit, printedByInit));
    await demandOpen('after the advice of init', gatewayPort);
  }
  await site.on(row.closePort ?? inOwnChain);
  await demandOpen('behind the rules of the operator');
  const printed = await site.on(`skein firewall open ${gatewayPort}/tcp`);
  await demandOpen(`after ${printed}`, gatewayPort);
  return (printed.match(/^Opened .*(?=:)/gm) ?? []).join('; ');
}

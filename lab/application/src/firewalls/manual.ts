// Checks the manual's statements about the host's own servers, and its commands that open a port.

import { demand, demandEqual } from '../checks';
import { privatePort } from './places';
import type { Row } from './rows';
import type { Site } from './table';

export async function followManual(site: Site, { name, openings = {} }: Row): Promise<string> {
  const commands = Object.keys(openings);
  if (commands.length > 0) {
    await site.on(commands.join('\n'));
    const open = (await site.measure()).flatMap((cell) => (cell.isOpen ? cell.name : []));
    for (const [command, cell] of Object.entries(openings))
      demand(open.includes(cell), `${cell} is closed after \`${command}\``);
  }
  if (name !== 'plain') return `${commands.length} commands open their ports`;
  const fetch = (host: string): string => `timeout 5 wget -qO- ${host}:${privatePort} || echo none`;
  const options = '--rm --network shop --add-host own:host-gateway';
  const script = `${fetch('own')}; ${fetch('172.29.1.1')}`;
  const answers = await site.on(`docker run ${options} busybox sh -c '${script}'`);
  demandEqual('the servers at host-gateway and at the gateway', answers, 'host\nnone');
  return "host-gateway leads to the host, and the network's gateway does not";
}

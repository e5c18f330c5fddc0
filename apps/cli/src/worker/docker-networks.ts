// Removes Skein's networks from Docker. deploy/skein-cleanup does that on other hosts, with Docker's
// command line, which the image of a worker lacks.

import { dockerSocket } from '@skein/install';
import * as z from 'zod';
import { askEngine } from '../client/engine';
import { demandOfEngine } from '../docker/managed-plugin';

const networksSchema = z.array(
  z.object({
    Id: z.string(),
    Name: z.string(),
    Driver: z.string(),
    Labels: z.record(z.string(), z.string()).nullable(),
  }),
);

/** Returns a line for each network that stays. */
export async function removeDockerNetworks(): Promise<string> {
  const { body } = await demandOfEngine(dockerSocket, 'GET', '/networks');
  let left = '';
  for (const { Id, Name, Driver, Labels } of networksSchema.parse(body)) {
    if (Driver !== 'skein' && Labels?.['io.skein.kept'] === undefined) continue;
    const { status } = await askEngine(dockerSocket, 'DELETE', `/networks/${Id}`);
    if (status >= 300)
      left += `Docker network ${Name}: it is removed when its containers have ended\n`;
  }
  return left;
}

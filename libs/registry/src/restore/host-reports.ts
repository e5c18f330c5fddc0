// Asks the agent of a host what it has programmed.

import {
  agentStatusContract,
  reportEndpointsContract,
  reportServicesContract,
  tunnelStatusContract,
  type PageRequest,
  type ShareEndpoint,
} from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import { withGivenNames } from '@skein/share';
import type { HostReport } from './merge-plan';

const askTimeoutMs = 3_000;

/** Throws if the agent does not run. */
export async function askHost(
  messenger: Pick<Messenger, 'request'>,
  instance: string,
): Promise<HostReport> {
  const options = { instance, timeoutMs: askTimeoutMs };
  const allPages = async <Page extends object>(
    ask: (page: PageRequest) => Promise<Page & { cursor?: string | undefined }>,
  ): Promise<Page[]> => {
    const pages: (Page & { cursor?: string | undefined })[] = [];
    do pages.push(await ask({ limit: 1_000, cursor: pages.at(-1)?.cursor }));
    while (pages.at(-1)?.cursor !== undefined);
    return pages;
  };
  const { bootId } = await messenger.request(agentStatusContract, {}, options);
  const tunnel = await messenger.request(tunnelStatusContract, {}, options);
  const own = await allPages((page) => messenger.request(reportEndpointsContract, page, options));
  if (own.some((page) => page.endpoints === undefined))
    return { bootId, tunnel, endpoints: undefined, services: [] };
  const endpoints = own
    .flatMap((page) => page.endpoints ?? [])
    .map((endpoint) => withGivenNames(endpoint) as ShareEndpoint);
  const balanced = await allPages((page) =>
    messenger.request(reportServicesContract, page, options),
  );
  return { bootId, tunnel, endpoints, services: balanced.flatMap((page) => page.services) };
}

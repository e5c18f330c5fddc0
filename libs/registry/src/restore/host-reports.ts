// Asks the agent of a host what it has programmed.

import {
  agentStatusContract,
  reportEndpointsContract,
  reportServicesContract,
  SkeinError,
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
  const status = () => messenger.request(agentStatusContract, {}, options);
  /** Undefined if only this request has no receiver: the agent is of an older release. */
  const allPages = async <Page extends object>(
    ask: (page: PageRequest) => Promise<Page & { cursor?: string | undefined }>,
  ): Promise<Page[] | undefined> => {
    const pages: (Page & { cursor?: string | undefined })[] = [];
    try {
      do pages.push(await ask({ limit: 1_000, cursor: pages.at(-1)?.cursor }));
      while (pages.at(-1)?.cursor !== undefined);
      return pages;
    } catch (thrown) {
      if (SkeinError.from(thrown).code !== 'unavailable' || pages.length > 0) throw thrown;
      await status();
      return undefined;
    }
  };
  const { bootId } = await status();
  const [tunnel] =
    (await allPages(() => messenger.request(tunnelStatusContract, {}, options))) ?? [];
  const own = await allPages((page) => messenger.request(reportEndpointsContract, page, options));
  if (own?.every((page) => page.endpoints !== undefined) !== true) {
    return { bootId, tunnel, endpoints: undefined, services: [] };
  }
  const endpoints = own
    .flatMap((page) => page.endpoints ?? [])
    .map((each) => withGivenNames(each) as ShareEndpoint);
  const balanced = await allPages((page) =>
    messenger.request(reportServicesContract, page, options),
  );
  return { bootId, tunnel, endpoints, services: balanced?.flatMap((page) => page.services) ?? [] };
}

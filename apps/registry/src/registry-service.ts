// The active replica: serves requests, sends agents their shares, decides which hosts are down, and releases addresses. All of it starts
// and stops with the activation, whose fence is part of every commit.

import type { Compare } from '@skein/contracts';
import { stopServing, type Messenger } from '@skein/messaging';
import {
  domainOf,
  fenced,
  JoinService,
  startDomain,
  type DomainParts,
  type HostSigner,
} from '@skein/registry';
import type { RunningApplication, ServiceLogger } from '@skein/service-boot';
import type { RegistryConfig } from './registry.config';
import type { ReplicaState } from './replica-state';
import { serveRegistry, type RequestHandlers } from './requests';

export interface RegistryServiceParts extends Omit<DomainParts, 'view' | 'admit' | 'isActive'> {
  readonly config: RegistryConfig;
  readonly messenger: Messenger;
  readonly logger: ServiceLogger;
  readonly replica: ReplicaState;
  readonly signer: HostSigner | undefined;
}

export function startService(
  parts: RegistryServiceParts,
  fence: () => Compare,
  isActive: () => boolean,
): RunningApplication {
  const handlers = handlersOf(parts, fence, isActive);
  const { domain, replica } = handlers;
  const stopDomain = startDomain(domain);
  const servings = serveRegistry(handlers);
  replica.publisher.start();
  return {
    close: async () => {
      replica.publisher.stop();
      stopDomain();
      await stopServing(servings);
    },
  };
}

/** Starts nothing. */
export function handlersOf(
  parts: RegistryServiceParts,
  fence: () => Compare,
  isActive: () => boolean,
): RequestHandlers {
  const { config, messenger, replica, store, time, ids, signer } = parts;
  const { view } = replica;
  const standing = config.joinTokens;
  const joinService = new JoinService({ store, fence, time, ids, signer, standing });
  const domain = domainOf(
    {
      ...parts,
      view,
      isActive,
      program: fenced(parts.program, fence),
      admit: (host, context) => joinService.admit(host, context),
      demandDeclares: (host, context) => joinService.demandDeclares(host, context),
    },
    fence,
  );
  return { messenger, domain, replica, joinService };
}

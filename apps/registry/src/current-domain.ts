// Gives the controllers the domain. Each activation has a domain of its own, since its fence is part of every commit.

import { Inject, Injectable, type CanActivate } from '@nestjs/common';
import { SkeinError } from '@skein/contracts';
import type { Alerts, Domain, JoinService, Managers, ProblemList } from '@skein/registry';

/** Set before the role `active` begins, and unchanged until its last request is answered. */
@Injectable()
export class CurrentDomain {
  domain!: Domain;
  joinService!: JoinService;
  managers!: Managers;
  problems!: ProblemList;
  alerts!: Alerts;
  /** True while the store is full and no replica can become active. */
  isReadOnly = false;
}

/** For requests that need the activation: without its fence, an answer could contradict that of a replica that has just become active. */
@Injectable()
export class ActivationGuard implements CanActivate {
  constructor(@Inject(CurrentDomain) private readonly current: CurrentDomain) {}

  canActivate(): boolean {
    if (!this.current.isReadOnly) return true;
    // Not `no_space`, which would tell a repeated request that its earlier attempts had no effect (P7).
    throw new SkeinError(
      'unavailable',
      "The store is full, so the registry only reads: run 'skein doctor' to see how to free space",
    );
  }
}

// Admits a request to a route of the API only with a token that has the route's role. Pages need no token.

import { Inject, Injectable, type CanActivate, type ExecutionContext } from '@nestjs/common';
import { CONFIG } from '@skein/service-boot';
import type { FastifyRequest } from 'fastify';
import type { GatewayConfig } from '../gateway.config';
import { notForNetworks } from './network-scope';
import { scopedRoutes } from './scoped-routes';
import { TokenCache } from './token-cache';
import { anonymous, authenticator, authorize, type Authenticate } from './tokens';

@Injectable()
export class RolesGuard implements CanActivate {
  readonly #authenticate: Authenticate;

  constructor(@Inject(CONFIG) config: GatewayConfig, @Inject(TokenCache) tokens: TokenCache) {
    this.#authenticate = authenticator(config.tokens, tokens);
  }

  canActivate(host: ExecutionContext): boolean {
    this.admit(host.switchToHttp().getRequest());
    return true;
  }

  /** Fastify reads the body before Nest runs a guard. So `HttpHooks` calls this earlier: clients without a token cannot send bodies. */
  admit(request: FastifyRequest): void {
    const { route } = request.routeOptions.config;
    if (route === undefined) return;
    if (route.role === 'none') {
      request.caller ??= anonymous(request.ip);
      return;
    }
    const caller = request.caller ?? this.#authenticate(request.headers.authorization);
    authorize(caller, route.role);
    if (caller.networks !== undefined && !Object.hasOwn(scopedRoutes, route.operation))
      throw notForNetworks('use this request');
    request.caller = caller;
  }
}

// Keeps a token for some networks within them. It comes before all other interceptors of a route.

import {
  Inject,
  Injectable,
  type CallHandler,
  type ExecutionContext,
  type NestInterceptor,
} from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { defer, lastValueFrom, type Observable } from 'rxjs';
import { NetworkScope, notForNetworks } from '../access/network-scope';
import { scopedRoutes, withoutForeignError, withoutForeignTexts } from '../access/scoped-routes';
import { ContextPipe } from './context.pipe';
import { routeOf } from './route';
import { ZodPipe } from './zod.pipe';

@Injectable()
export class ScopeInterceptor implements NestInterceptor {
  constructor(
    @Inject(ZodPipe) private readonly inputs: ZodPipe,
    @Inject(ContextPipe) private readonly contexts: ContextPipe,
  ) {}

  intercept(host: ExecutionContext, next: CallHandler): Observable<unknown> {
    const http = host.switchToHttp();
    const scope = NetworkScope.of(this.contexts.transform(http));
    if (scope === undefined) return next.handle();
    return defer(() => this.#within(scope, http.getRequest(), next));
  }

  async #within(scope: NetworkScope, request: FastifyRequest, next: CallHandler): Promise<unknown> {
    const { needsNetwork, check, shown } = scopedRoutes[routeOf(request).operation]!;
    const { params, query, body } = this.inputs.transform(request);
    const naming = [params, query].map((part) => part as { network?: string | undefined });
    if (needsNetwork && naming.every(({ network }) => network === undefined))
      throw notForNetworks('list this for all networks');
    // The route gets the id, so that it cannot take the name for another network.
    for (const part of naming) part.network &&= await scope.demandOwn(part.network);
    check?.(body as never, scope);
    const reply: unknown = await lastValueFrom(next.handle()).catch(withoutForeignError);
    return withoutForeignTexts(shown ? await shown(reply as never, scope) : reply);
  }
}

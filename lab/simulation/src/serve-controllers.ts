// Serves production controllers through the production transport, without a Nest application. Nest loads packages while it starts, which
// takes real time, so a simulation with it would not repeat from its seed. Guards and filters are not applied.

import 'reflect-metadata';
import { PATTERN_EXTRAS_METADATA, PATTERN_METADATA } from '@nestjs/microservices/constants.js';
import type { Contract } from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import type { ServiceTransport } from '@skein/service-boot';

/** Calls the handler and returns its reply. */
export type Interceptor = (handle: () => unknown, contract: Contract) => unknown;

export function serveControllers(
  transport: ServiceTransport,
  controllers: readonly object[],
  intercept: Interceptor = (handle) => handle(),
): void {
  for (const controller of controllers) {
    const members = Object.getOwnPropertyDescriptors(Object.getPrototypeOf(controller));
    for (const { value: method } of Object.values(members)) {
      const extras = method && Reflect.getMetadata(PATTERN_EXTRAS_METADATA, method);
      if (extras === undefined) continue;
      const [pattern] = Reflect.getMetadata(PATTERN_METADATA, method);
      const handler = async (request: unknown, context: RequestContext): Promise<unknown> =>
        intercept(() => method.call(controller, request, context), extras.contract);
      transport.addHandler(pattern, handler, false, extras);
    }
  }
  transport.listen();
}

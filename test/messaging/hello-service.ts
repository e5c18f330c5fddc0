// A minimal service for the tests of how services start and stop.

import { Controller, Inject, Module } from '@nestjs/common';
import { defineContract, SkeinError } from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import { CONFIG, Serve, service } from '@skein/service-boot';
import * as z from 'zod';

const greetContract = defineContract({
  service: 'hello',
  verb: 'greet',
  description: 'Greets by name.',
  request: z.strictObject({ name: z.string() }),
  reply: z.object({ text: z.string(), requestId: z.string() }),
  idempotent: true,
});

@Controller()
class HelloController {
  constructor(@Inject(CONFIG) private readonly config: { greeting: string }) {}

  @Serve(greetContract)
  async greet({ name }: { name: string }, { requestId }: RequestContext) {
    if (name === 'nobody') throw new SkeinError('host_not_found', 'There is no such host');
    if (name === 'bug') throw new Error('a bug');
    if (name === 'stray') void Promise.reject(new Error('stray'));
    if (name === 'slow') await new Promise((resolve) => setTimeout(resolve, 200));
    return { text: `${this.config.greeting} ${name}`, requestId };
  }
}

@Module({ controllers: [HelloController] })
class HelloModule {}

await service({
  name: 'hello',
  description: 'Greets.',
  configSchema: z.object({
    greeting: z.string().default('hello'),
    volume: z.enum(['low', 'high']).default('low'),
    busyMs: z.coerce.number().default(0),
  }),
  module: ({ busyMs }) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, busyMs);
    return { module: HelloModule };
  },
}).run();

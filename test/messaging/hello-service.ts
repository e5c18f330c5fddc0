// A minimal service for the tests of how services start and stop.

import {
  Inject,
  Module,
  type DynamicModule,
  type OnApplicationBootstrap,
  type OnModuleDestroy,
} from '@nestjs/common';
import { defineContract, SkeinError } from '@skein/contracts';
import type { Messenger, Serving } from '@skein/messaging';
import { bootService } from '@skein/service-boot';
import * as z from 'zod';

const greetContract = defineContract({
  service: 'hello',
  verb: 'greet',
  description: 'Greets by name.',
  request: z.strictObject({ name: z.string() }),
  reply: z.object({ text: z.string(), requestId: z.string() }),
  idempotent: true,
});

interface Parts {
  readonly messenger: Messenger;
  readonly greeting: string;
}

const helloParts = Symbol('Parts');

@Module({})
class HelloModule implements OnApplicationBootstrap, OnModuleDestroy {
  private serving: Serving | undefined;

  constructor(@Inject(helloParts) private readonly parts: Parts) {}

  static of(parts: Parts): DynamicModule {
    return { module: HelloModule, providers: [{ provide: helloParts, useValue: parts }] };
  }

  onApplicationBootstrap(): void {
    const { messenger, greeting } = this.parts;
    this.serving = messenger.serve(greetContract, async ({ name }, { requestId }) => {
      if (name === 'nobody') throw new SkeinError('host_not_found', 'There is no such host');
      if (name === 'bug') throw new Error('a bug');
      if (name === 'stray') void Promise.reject(new Error('stray'));
      if (name === 'slow') await new Promise((resolve) => setTimeout(resolve, 200));
      return { text: `${greeting} ${name}`, requestId };
    });
  }

  async onModuleDestroy(): Promise<void> {
    await this.serving?.stop();
  }
}

await bootService({
  name: 'hello',
  description: 'Greets.',
  configSchema: z.object({
    greeting: z.string().default('hello'),
    volume: z.enum(['low', 'high']).default('low'),
  }),
  module: ({ greeting }, { messenger }) => HelloModule.of({ messenger, greeting }),
});

import { describe, expect, it } from '@jest/globals';
import {
  Controller,
  Inject,
  Module,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
} from '@nestjs/common';
import { defineContract, SkeinError, type Contract } from '@skein/contracts';
import {
  Deadline,
  type Handler,
  type Messenger,
  type RequestContext,
  type ServeOptions,
} from '@skein/messaging';
import { silentMeter } from '@skein/telemetry';
import * as z from 'zod';
import { createLogger } from './logging';
import { Serve } from './serve';
import { ServiceTransport } from './service-transport';
import { CONFIG, startModule } from './start-module';

const contractOf = (verb: string, perInstance = false) =>
  defineContract({
    service: 'shop',
    verb,
    description: '',
    idempotent: true,
    perInstance,
    request: z.object({ item: z.string() }),
    reply: z.object({ text: z.string() }),
  });
const status = contractOf('status', true);
const order = contractOf('order');
const count = contractOf('count', true);

interface Config {
  readonly calls: string[];
  transport?: ServiceTransport;
}

@Controller()
class ShopController {
  @Serve(status)
  status({ item }: { item: string }, { requestId }: RequestContext) {
    if (item === 'none') throw new SkeinError('host_not_found', 'Host not found');
    return { text: `${item} ${requestId}` };
  }

  @Serve(order, { role: 'leader', queue: null, maxPending: 7 })
  async order() {
    return { text: 'ordered' };
  }

  @Serve(count, { role: 'actor' })
  count() {
    return { text: 'counted' };
  }
}

/** Checked by the compiler. */
export class WrongController {
  // @ts-expect-error The request has no number.
  @Serve(order)
  wrongRequest({ item }: { item: number }) {
    return { text: String(item) };
  }

  // @ts-expect-error The request has no such field.
  @Serve(order)
  narrowerRequest({ size }: { item: string; size: string }) {
    return { text: size };
  }

  // @ts-expect-error The reply needs a text.
  @Serve(order)
  async wrongReply() {
    return { text: 1 };
  }
}

@Module({ controllers: [ShopController] })
class ShopModule implements OnApplicationBootstrap, OnApplicationShutdown {
  constructor(
    @Inject(CONFIG) private readonly config: Config,
    @Inject(ServiceTransport) transport: ServiceTransport,
  ) {
    config.transport = transport;
  }

  async onApplicationBootstrap(): Promise<void> {
    await Promise.resolve();
    if (this.config.calls.includes('fails')) throw new Error('the port is taken');
    this.config.calls.push('started');
  }

  onApplicationShutdown(): void {
    this.config.calls.push('stopped');
  }
}

async function start(calls: string[] = []) {
  const served = new Map<string, ServeOptions & { handler: Handler<Contract> }>();
  const listed: string[] = [];
  const messenger = {
    listEndpoint: ({ verb }: Contract) => listed.push(verb),
    serve: (contract: Contract, handler: Handler<Contract>, options: ServeOptions) => {
      const subject = contract.servedSubject(options.instance);
      served.set(subject, { ...options, handler });
      return { stop: async () => served.delete(subject) };
    },
  } as unknown as Messenger;
  const config: Config = { calls };
  const logger = createLogger('test', 'silent');
  const dependencies = { config, messenger, logger, meter: silentMeter, instanceId: 'r1' };
  const application = await startModule({ module: ShopModule }, dependencies);
  const ask = (subject: string, item: string): unknown =>
    served
      .get(subject)
      ?.handler({ item }, { requestId: 'q7', subject, deadline: Deadline.after(1) });
  return { application, served, listed, ask, transport: config.transport as ServiceTransport };
}

describe('startModule', () => {
  it('resolves when the app has started, and stops it when it is closed', async () => {
    const calls: string[] = [];
    const { application, served } = await start(calls);
    expect(calls).toEqual(['started']);
    await application.close();
    expect(calls).toEqual(['started', 'stopped']);
    expect(served.size).toBe(0);
  });

  it('rejects with the error that prevented the start', async () => {
    await expect(start(['fails'])).rejects.toThrow('the port is taken');
  });

  it('gives a handler the request and its context, and passes its error on unchanged', async () => {
    const { ask } = await start();
    expect(await ask('skein.v1.shop.r1.status', 'tea')).toEqual({ text: 'tea q7' });
    await expect(ask('skein.v1.shop.r1.status', 'none')).rejects.toMatchObject({
      code: 'host_not_found',
    });
  });

  it('lists the handlers of all roles, and serves them only while their role lasts', async () => {
    const { served, listed, transport } = await start();
    expect(listed).toEqual(['status', 'order', 'count']);
    expect([...served.keys()]).toEqual(['skein.v1.shop.r1.status']);
    const ends = [transport.begin('leader'), transport.begin('actor', 'a')];
    transport.begin('actor', 'b');
    expect(served.get('skein.v1.shop.order')).toMatchObject({ queue: null, maxPending: 7 });
    expect(served.has('skein.v1.shop.a.count')).toBe(true);
    await Promise.all(ends.map((end) => end()));
    expect([...served.keys()]).toEqual(['skein.v1.shop.r1.status', 'skein.v1.shop.b.count']);
  });
});

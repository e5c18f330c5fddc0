import { describe, expect, it } from '@jest/globals';
import {
  Inject,
  Module,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
} from '@nestjs/common';
import { startModule } from './boot-service';
import { createLogger } from './logging';

const token = Symbol('calls');

@Module({})
class Recorded implements OnApplicationBootstrap, OnApplicationShutdown {
  constructor(@Inject(token) private readonly calls: string[]) {}

  async onApplicationBootstrap(): Promise<void> {
    await Promise.resolve();
    if (this.calls.includes('fails')) throw new Error('the port is taken');
    this.calls.push('started');
  }

  onApplicationShutdown(): void {
    this.calls.push('stopped');
  }
}

const start = (calls: string[]) =>
  startModule(
    { module: Recorded, providers: [{ provide: token, useValue: calls }] },
    createLogger('test', 'silent'),
  );

describe('startModule', () => {
  it('resolves when the app has started, and stops it when it is closed', async () => {
    const calls: string[] = [];
    const application = await start(calls);
    expect(calls).toEqual(['started']);
    await application.close();
    expect(calls).toEqual(['started', 'stopped']);
  });

  it('rejects with the error that prevented the start', async () => {
    await expect(start(['fails'])).rejects.toThrow('the port is taken');
  });
});

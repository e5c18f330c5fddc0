// Creates and deletes the sandboxes of cluster tests on this host. The registry attaches them like any other namespace.

import { setTimeout as delay } from 'node:timers/promises';
import type { CurrentShare } from '@skein/agent';
import { SkeinError, type ProbeResult, type TestProbe } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import { loadLibc, NamespaceFiles, ownNamespace } from '@skein/netlink';
import { engineResolver, type NameFeed } from '@skein/resolver';
import type { HostAgentConfig } from '../host-agent.config';
import { connect, TestSandbox, type NameProbe } from './test-sandbox';

interface OpenTest {
  readonly sandboxes: Map<string, TestSandbox>;
  readonly timer: NodeJS.Timeout;
}

/** If the request to close a test is lost, its sandboxes go at one of these checks, once no endpoint uses them. */
const unusedCheckMs = 60_000;
/** The resolver process has tried again to open a sandbox within this time. */
const resolverRetryMs = 2_000;

export class TestSandboxes {
  readonly #files: NamespaceFiles;
  readonly #tests = new Map<string, OpenTest>();

  constructor(
    private readonly config: HostAgentConfig,
    private readonly current: CurrentShare,
    private readonly names: NameFeed,
    private readonly logger: Logger,
  ) {
    this.#files = new NamespaceFiles(config, 'test-[a-z0-9]{8}-[a-z]+-[0-9]+');
  }

  async open(test: string, names: readonly string[]) {
    const libc = await loadLibc();
    const open: OpenTest = this.#tests.get(test) ?? {
      sandboxes: new Map(),
      timer: setInterval(() => this.#closeIfUnused(test), unusedCheckMs),
    };
    this.#tests.set(test, open);
    for (const name of names.filter((each) => !open.sandboxes.has(each))) {
      const file = `${this.config.netnsPrefix}test-${test}-${name}`;
      const sandbox = new TestSandbox(libc, this.#files.pathOf(file));
      open.sandboxes.set(name, sandbox);
      try {
        this.#files.create(libc, file);
        sandbox.listen();
      } catch (thrown) {
        throw new SkeinError('program_failed', `Failed to create a sandbox: ${String(thrown)}`);
      }
    }
    const paths = Object.fromEntries([...open.sandboxes].map(([name, { netns }]) => [name, netns]));
    return { paths, vxlanPort: this.config.vxlanPort };
  }

  async probe(test: string, probe: TestProbe): Promise<ProbeResult> {
    const sandboxes = this.#tests.get(test)?.sandboxes;
    if (sandboxes !== undefined && probe.kind === 'request' && probe.from === undefined)
      return connect(ownNamespace, 'http', probe);
    const sandbox = sandboxes?.get(probe.from ?? '');
    if (sandbox === undefined)
      throw new SkeinError('sandbox_not_found', 'The agent has restarted during the test');
    const result = await sandbox.run(probe);
    if (probe.kind !== 'name' || result.fault !== undefined || !this.names.servesDocker)
      return result;
    const fault = await this.#faultOfDockerNames(sandbox, probe);
    return fault === undefined ? {} : { fault: `in Docker's containers: ${fault}` };
  }

  /** Docker's containers do not ask the network's resolver, but one in their own namespace. */
  #faultOfDockerNames(sandbox: TestSandbox, probe: NameProbe): Promise<string | undefined> {
    const endpoints = this.current.share.endpoints
      .filter((endpoint) => endpoint.sandbox?.netns === sandbox.netns)
      .map(({ id, networkId }) => ({ id, networkId, engineId: id }));
    return this.names.withStandIn({ key: sandbox.netns, endpoints }, async () => {
      const { fault } = await sandbox.checkName(probe, engineResolver);
      return (await this.#lastingSandboxFault()) ?? fault;
    });
  }

  /** Also of real containers. One that starts or stops has a fault for a moment. */
  async #lastingSandboxFault(): Promise<string | undefined> {
    const ask = async () =>
      Object.values((await this.names.process.ask('troubles'))?.unserved ?? {});
    const first = await ask();
    if (first.length === 0) return undefined;
    await delay(resolverRetryMs);
    return (await ask()).find((fault) => first.includes(fault));
  }

  /** Without `test`: all of them. Never rejects. */
  async close(test?: string): Promise<void> {
    for (const [id, { sandboxes, timer }] of this.#tests) {
      if (id !== (test ?? id)) continue;
      clearInterval(timer);
      for (const sandbox of sandboxes.values()) sandbox.close();
      this.#tests.delete(id);
    }
    try {
      const start = `${this.config.netnsPrefix}test-${test ?? ''}`;
      for (const file of this.#files.names())
        if (file.startsWith(start)) this.#files.remove(await loadLibc(), file);
    } catch (thrown) {
      this.logger.failed('delete the sandboxes of a test', { fault: String(thrown) });
    }
  }

  #closeIfUnused(test: string): void {
    const used = new Set(this.current.share.endpoints.map(({ sandbox }) => sandbox?.netns));
    const own = [...(this.#tests.get(test)?.sandboxes.values() ?? [])];
    if (!own.some(({ netns }) => used.has(netns))) void this.close(test);
  }
}

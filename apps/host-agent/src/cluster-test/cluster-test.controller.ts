// This host's part in a test of the cluster.

import { Controller, Inject } from '@nestjs/common';
import {
  closeTestContract,
  openTestContract,
  probeTestContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import { Serve } from '@skein/service-boot';
import { TestSandboxes } from './test-sandboxes';

@Controller()
export class AgentTestController {
  constructor(@Inject(TestSandboxes) private readonly sandboxes: TestSandboxes) {}

  @Serve(openTestContract)
  open({ test, sandboxes }: ParsedRequestOf<typeof openTestContract>) {
    return this.sandboxes.open(test, sandboxes);
  }

  @Serve(probeTestContract)
  async probe({ test, probes }: ParsedRequestOf<typeof probeTestContract>) {
    return { results: await Promise.all(probes.map((each) => this.sandboxes.probe(test, each))) };
  }

  @Serve(closeTestContract)
  async close({ test }: ParsedRequestOf<typeof closeTestContract>) {
    await this.sandboxes.close(test);
    return {};
  }
}

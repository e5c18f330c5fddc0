// Explanations, paths, traffic and tests for operators, and the state in memory for audits.

import { Controller, Inject, UseGuards } from '@nestjs/common';
import {
  explainContract,
  flowsContract,
  getTestContract,
  reachabilityContract,
  registryViewContract,
  reloadViewContract,
  serviceTrafficContract,
  startTestContract,
  suggestPolicyContract,
  trafficContract,
  tryConnectionContract,
  waysOutContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import { beliefDigests, entriesOfBucket, type BeliefEntry } from '@skein/ipam';
import type { RequestContext } from '@skein/messaging';
import { Serve } from '@skein/service-boot';
import { ActivationGuard, CurrentDomain } from '../current-domain';
import { ReplicaState } from '../replica-state';

@Controller()
@UseGuards(ActivationGuard)
export class DiagnosticsController {
  constructor(
    @Inject(CurrentDomain) private readonly current: CurrentDomain,
    @Inject(ReplicaState) private readonly state: ReplicaState,
  ) {}

  @Serve(explainContract, { role: 'active' })
  explain(request: ParsedRequestOf<typeof explainContract>, context: RequestContext) {
    return this.current.domain.explainer.explain(request, context);
  }

  @Serve(tryConnectionContract, { role: 'active' })
  tryConnection(request: ParsedRequestOf<typeof tryConnectionContract>, context: RequestContext) {
    return this.current.domain.attempts.attempt(request, context);
  }

  @Serve(reachabilityContract, { role: 'active' })
  reachability() {
    return this.current.domain.matrix.pairs();
  }

  @Serve(startTestContract, { role: 'active' })
  startTest(request: ParsedRequestOf<typeof startTestContract>, context: RequestContext) {
    return this.current.domain.clusterTests.begin(request, context);
  }

  @Serve(getTestContract, { role: 'active' })
  getTest({ test }: ParsedRequestOf<typeof getTestContract>) {
    return this.current.domain.clusterTests.report(test);
  }

  @Serve(trafficContract, { role: 'active' })
  traffic(_: unknown, context: RequestContext) {
    return this.current.domain.traffic.traffic(context);
  }

  @Serve(serviceTrafficContract, { role: 'active' })
  serviceTraffic(request: ParsedRequestOf<typeof serviceTrafficContract>, context: RequestContext) {
    return this.current.domain.traffic.ofServices(request.network, context);
  }

  @Serve(flowsContract, { role: 'active' })
  flows(request: ParsedRequestOf<typeof flowsContract>, context: RequestContext) {
    return this.current.domain.flows.list(request, context);
  }

  @Serve(waysOutContract, { role: 'active' })
  waysOut({ network }: ParsedRequestOf<typeof waysOutContract>, context: RequestContext) {
    return this.current.domain.waysOut.list(network, context);
  }

  @Serve(suggestPolicyContract, { role: 'active' })
  suggestPolicy(request: ParsedRequestOf<typeof suggestPolicyContract>, context: RequestContext) {
    return this.current.domain.flows.suggest(request, context);
  }

  @Serve(registryViewContract, { role: 'active' })
  view({ network, bucket }: ParsedRequestOf<typeof registryViewContract>) {
    const { state } = this.state.view;
    const records = [state.network(network), ...state.endpointsOf(network).values()];
    const known = records.flatMap((record): BeliefEntry[] =>
      record === undefined ? [] : [[record.id, record.revision]],
    );
    const digests = beliefDigests(known);
    if (bucket === undefined) return { digests };
    const entries = entriesOfBucket(known, bucket);
    return { digests, entries: entries.map(([id, revision]): [string, number] => [id, revision]) };
  }

  @Serve(reloadViewContract, { role: 'active' })
  async reloadView() {
    await this.state.reload();
    return { revision: this.state.view.revision };
  }
}

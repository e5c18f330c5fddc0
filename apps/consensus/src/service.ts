// Starts one replica of the cluster: a Raft member with its log, which serves the store while it is the leader.

import { service } from '@skein/service-boot';
import { consensusSchema } from './consensus.config';
import { ConsensusModule } from './consensus.module';

export const consensus = service({
  name: 'consensus',
  description: 'Replicated key-value store on Raft.',
  configSchema: consensusSchema,
  module: () => ({ module: ConsensusModule }),
  instanceId: ({ replicaId }) => replicaId,
});

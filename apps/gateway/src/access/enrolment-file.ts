// What this gateway gives to machines that join. The file is read for each request, since the list of managers changes.

import { createHash, X509Certificate } from 'node:crypto';
import { Inject, Injectable } from '@nestjs/common';
import { enrolmentSchema, formatClusterToken, SkeinError, type Enrolment } from '@skein/contracts';
import { readJson } from '@skein/machine';
import { CONFIG } from '@skein/service-boot';
import type { GatewayConfig } from '../gateway.config';

@Injectable()
export class EnrolmentFile {
  constructor(@Inject(CONFIG) private readonly config: GatewayConfig) {}

  /** False in a cluster that was set up by hand. */
  get exists(): boolean {
    return this.config.enrolmentFile !== undefined;
  }

  /** As `skein status` shows it. The store has an id of its own, which is `skein` in all clusters of `skein init`. */
  get clusterName(): string | undefined {
    return this.exists ? this.read().clusterId : undefined;
  }

  read(): Enrolment {
    const { enrolmentFile: path } = this.config;
    if (path !== undefined) return enrolmentSchema.parse(readJson(path, 'SKEIN_ENROLMENT_FILE'));
    const message =
      "This cluster was not made by 'skein init': add hosts with 'skein agent install'";
    throw new SkeinError('joining_disabled', message);
  }

  clusterTokenOf(joinToken: string): string {
    const { managers, ports, ca } = this.read();
    const fingerprint = createHash('sha256').update(new X509Certificate(ca).raw).digest('hex');
    const others = managers.flatMap(({ otherAddresses = [] }) => otherAddresses);
    const addresses = [...managers.map(({ address }) => address), ...others];
    return formatClusterToken({ addresses, port: ports.gateway, fingerprint, joinToken });
  }
}

// Requests about keys, leases, watches and the upkeep of the store. Only the leader answers them.

import { Controller, Inject } from '@nestjs/common';
import {
  alarmsContract,
  batchContract,
  clearAlarmContract,
  closeWatchContract,
  compactContract,
  deleteContract,
  grantLeaseContract,
  historyContract,
  keepAliveContract,
  leaseTimeToLiveContract,
  leasesContract,
  putContract,
  rangeContract,
  revokeLeaseContract,
  setSettingsContract,
  settingsContract,
  transactionContract,
  watchContract,
  watchProgressContract,
  type ParsedRequestOf,
  type ReplyOf,
} from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import { Serve } from '@skein/service-boot';
import {
  answerOf,
  BatchHandler,
  demandUsersLease,
  demandUsersLeases,
  historyOf,
  ownerOf,
  readAt,
  renewWithinMs,
  StoreServer,
  write,
} from '@skein/store-server';

/** Without a queue group, since only the leader serves these subjects. `maxPending` applies to each subject. */
export const leader = { role: 'leader', queue: null, maxPending: 4_096 } as const;

@Controller()
export class StoreController {
  private readonly batches = new BatchHandler();

  constructor(@Inject(StoreServer) private readonly server: StoreServer) {
    this.batches.answeredBy(rangeContract, this.range.bind(this));
    this.batches.answeredBy(putContract, this.put.bind(this));
    this.batches.answeredBy(deleteContract, this.delete.bind(this));
    this.batches.answeredBy(transactionContract, this.transaction.bind(this));
  }

  @Serve(rangeContract, leader)
  range(request: ParsedRequestOf<typeof rangeContract>) {
    return readAt(this.server.core, request);
  }

  @Serve(putContract, leader)
  put(request: ParsedRequestOf<typeof putContract>, context: RequestContext) {
    const put = { type: 'put' as const, ...request };
    demandUsersLeases(this.server.core.store, [put], context);
    return write(this.server.core, put);
  }

  @Serve(deleteContract, leader)
  delete(request: ParsedRequestOf<typeof deleteContract>) {
    return write(this.server.core, { type: 'delete', ...request });
  }

  @Serve(transactionContract, leader)
  transaction(request: ParsedRequestOf<typeof transactionContract>, context: RequestContext) {
    const transaction = { type: 'txn' as const, ...request };
    demandUsersLeases(this.server.core.store, [transaction], context);
    return write(this.server.core, transaction);
  }

  @Serve(batchContract, leader)
  batch(batch: ParsedRequestOf<typeof batchContract>, context: RequestContext) {
    return this.batches.answer(batch, context);
  }

  @Serve(historyContract, leader)
  async history(request: ParsedRequestOf<typeof historyContract>) {
    return historyOf(await this.currentStore(), request);
  }

  @Serve(grantLeaseContract, leader)
  grantLease(request: ParsedRequestOf<typeof grantLeaseContract>, context: RequestContext) {
    demandUsersLease(this.server.core.store, request.lease, context);
    return write(this.server.core, { type: 'grantLease', ...request });
  }

  @Serve(revokeLeaseContract, leader)
  revokeLease(request: ParsedRequestOf<typeof revokeLeaseContract>, context: RequestContext) {
    demandUsersLease(this.server.core.store, request.lease, context);
    return write(this.server.core, { type: 'revokeLease', ...request });
  }

  @Serve(keepAliveContract, leader)
  keepAlive({ lease }: ParsedRequestOf<typeof keepAliveContract>, context: RequestContext) {
    demandUsersLease(this.server.core.store, lease, context);
    return answerOf<ReplyOf<typeof keepAliveContract>>((answer) =>
      this.server.core.keepAlive(lease, answer),
    );
  }

  @Serve(leasesContract, leader)
  leases() {
    const { core } = this.server;
    return answerOf<ReplyOf<typeof leasesContract>>((answer) =>
      core.leases((listed) => {
        if (!listed.ok) return answer(listed);
        const { store } = core;
        const leases = listed.reply.map((each) => ({ ...each, ...ownerOf(store, each.lease) }));
        answer({ ok: true, reply: { leases } });
      }),
    );
  }

  @Serve(leaseTimeToLiveContract, leader)
  leaseTimeToLive({ lease, keys }: ParsedRequestOf<typeof leaseTimeToLiveContract>) {
    const { core } = this.server;
    return answerOf<ReplyOf<typeof leaseTimeToLiveContract>>((answer) =>
      core.leaseTimeToLive(lease, (found) => {
        if (!found.ok) return answer(found);
        const { attached, ...rest } = found.reply;
        const shown = { ...rest, ...ownerOf(core.store, lease) };
        answer({ ok: true, reply: keys === true ? { ...shown, attached } : shown });
      }),
    );
  }

  @Serve(watchContract, leader)
  async watch(request: ParsedRequestOf<typeof watchContract>) {
    await answerOf((answer) => this.server.core.confirmLeadership(answer));
    this.server.openWatch(request);
    return { revision: this.server.core.store.revision, renewWithinMs };
  }

  @Serve(closeWatchContract, leader)
  closeWatch({ watch }: ParsedRequestOf<typeof closeWatchContract>) {
    this.server.closeWatch(watch);
    return {};
  }

  @Serve(watchProgressContract, leader)
  async watchProgress({ watch }: ParsedRequestOf<typeof watchProgressContract>) {
    await answerOf((answer) => this.server.core.confirmLeadership(answer));
    this.server.askProgress(watch);
    return { revision: this.server.core.store.revision };
  }

  @Serve(compactContract, leader)
  compact({ revision }: ParsedRequestOf<typeof compactContract>) {
    return write(this.server.core, { type: 'compact', revision });
  }

  @Serve(alarmsContract, leader)
  async alarms() {
    const { revision, alarms, bytes, quotaBytes } = (await this.currentStore()).status;
    return { revision, alarms: alarms.map((alarm) => ({ ...alarm })), bytes, quotaBytes };
  }

  @Serve(clearAlarmContract, leader)
  clearAlarm({ alarm, replica }: ParsedRequestOf<typeof clearAlarmContract>) {
    const of = replica === undefined ? {} : { replica };
    return write(this.server.core, { type: 'clearAlarm', alarm, ...of });
  }

  @Serve(settingsContract, leader)
  async settings() {
    // Each registry asks regularly, which must not keep the store from resting.
    await answerOf((answer) => this.server.core.confirmLeadership(answer));
    const { revision, settings } = this.server.core.store.status;
    return { ...settings, revision };
  }

  @Serve(setSettingsContract, leader)
  setSettings(request: ParsedRequestOf<typeof setSettingsContract>) {
    return write(this.server.core, { type: 'setSettings', ...request });
  }

  /** Resolves when the store has all writes that were answered before. */
  private async currentStore() {
    await answerOf((answer) => this.server.core.read('linearizable', {}, answer));
    return this.server.core.store;
  }
}

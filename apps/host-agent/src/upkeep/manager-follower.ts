// Follows the list of managers: uses their NATS servers, hands the list to `skein upkeep`, and reports its result to the registry.

import type { Time } from '@skein/basics';
import {
  followManagersContract,
  SkeinError,
  type ErrorCode,
  type ManagerList,
  type RequestOf,
} from '@skein/contracts';
import type { Logger, Messenger } from '@skein/messaging';
import type { UnsavedFiles } from '../files/unsaved-files';
import { natsServerOf, type ManagerFolder, type OwnPlace } from './manager-folder';

export interface ManagerFollowerOptions extends OwnPlace {
  readonly folder: Pick<ManagerFolder, keyof ManagerFolder>;
  readonly messenger: Pick<Messenger, 'request' | 'servers' | 'useServers'>;
  readonly unsaved: Pick<UnsavedFiles, 'save'>;
  readonly time: Pick<Time, 'monotonicMs'>;
  readonly logger: Logger;
}

/** For starting an upkeep again that has failed, and for reading the results of those that the timer has started. */
const againMs = 10_000;
/** Errors of a promotion that need an operator. After others, the agent asks again. */
const refusals: ReadonlySet<ErrorCode> = new Set([
  'invalid_configuration',
  'joining_disabled',
  'limit_reached',
]);
/** In this case the registry answers with a list that lacks the host. */
const noRight = 'its join token allows no promotion, or the right has expired or been used';

export class ManagerFollower {
  #list: ManagerList | undefined;
  #reported = '';
  #nextLookMs = 0;
  #isWaiting = false;
  #isAsking = false;

  constructor(private readonly options: ManagerFollowerOptions) {}

  /** After each heartbeat. `isNew`: the registry wants to be asked. Never rejects. */
  async answered(isNew: boolean): Promise<void> {
    if (this.#isAsking || (!isNew && this.#list === undefined)) return;
    this.#isAsking = true;
    await this.#follow(isNew).catch((thrown: unknown) => {
      const { retryable, message: error } = SkeinError.from(thrown);
      // The heartbeats tell when the registry is away.
      if (!retryable) this.options.logger.failed('follow the managers', { error });
    });
    this.#isAsking = false;
  }

  async #follow(isNew: boolean): Promise<void> {
    const { hostId: host, folder, messenger, time } = this.options;
    const isDue = time.monotonicMs() >= this.#nextLookMs;
    const { wantsPromotion } = folder;
    if (!isNew && !isDue && !this.#isWaiting && !wantsPromotion) return;
    const upkeep = folder.result;
    const report = { host, known: this.#list?.revision ?? 0, upkeep };
    let list = this.#list;
    if (
      list === undefined ||
      isNew ||
      wantsPromotion ||
      JSON.stringify(report) !== this.#reported
    ) {
      list = wantsPromotion
        ? await this.#askForPromotion(report)
        : await messenger.request(followManagersContract, report);
      this.#reported = JSON.stringify(report);
    }
    if (list.revision === 0) return void (this.#list = undefined);
    const isChanged = list.revision !== this.#list?.revision;
    const isDone = upkeep?.revision === list.revision && upkeep.isDone;
    const isAwaited =
      list.rollout?.isFinished === false || list.managers.some(({ id }) => id === host);
    this.#isWaiting = !isDone && isAwaited;
    if (!isChanged && !isDue) return;
    this.#nextLookMs = time.monotonicMs() + againMs;
    const given = list;
    if (!isDone) this.options.unsaved.save('the list of managers', () => folder.handOver(given));
    if (isChanged) await this.#useServers(list);
    this.#list = list;
  }

  /** The wish stays until the cluster has granted or refused it. */
  async #askForPromotion(report: RequestOf<typeof followManagersContract>): Promise<ManagerList> {
    const { hostId, folder, messenger } = this.options;
    try {
      const list = await messenger.request(followManagersContract, {
        ...report,
        wantsPromotion: true,
      });
      const state = list.managers.find(({ id }) => id === hostId)?.state;
      if (state !== 'joining' && state !== 'active') folder.refuseWish(noRight);
      folder.forgetWish();
      return list;
    } catch (thrown) {
      const { code, message } = SkeinError.from(thrown);
      if (!refusals.has(code)) throw thrown;
      folder.refuseWish(message);
      folder.forgetWish();
      return messenger.request(followManagersContract, report);
    }
  }

  /** Keeps the server that it is connected to unless that is leaving: after a restore, the list may be outdated. */
  #useServers({ managers }: ManagerList): Promise<void> {
    const { messenger, logger } = this.options;
    const { all, current } = messenger.servers;
    const inState = (...states: string[]): string[] =>
      managers
        .filter(({ state }) => states.includes(state))
        .map((manager) => natsServerOf(manager, this.options, all));
    const leaving = inState('leaving', 'left');
    const servers = [
      ...new Set([...inState('active'), ...(current === undefined ? [] : [current])]),
    ];
    const staying = servers.filter((server) => !leaving.includes(server));
    logger.info({ servers: staying }, 'NATS servers of the cluster');
    return messenger.useServers(staying);
  }
}

// From the managers to an etcd. Most is copied while the cluster works. Then the managers refuse changes, the rest is copied, and the services
// continue on the etcd.

import { SkeinError } from '@skein/errors';
import { pausedQuotaBytes, Store } from '@skein/store';
import { ownEtcd } from '@skein/local-cluster';
import { contentOf, type StoreContent } from '@skein/store-etcd';
import { BackupReader } from '../backup/backup-reader';
import type { Api } from '../client/api';
import { demandConsent, type Session } from '../framework/session';
import { closeEtcd, openEtcd, type EtcdPlace } from './etcd-place';
import { copiedText, planText, type CopyOptions } from './texts';
import { invalidOption } from '../framework/invalid-field';

/** Leases may expire while the rest is copied. */
const maxRounds = 10;

export async function copyToEtcd(session: Session, options: CopyOptions): Promise<void> {
  const { api, out } = session;
  const { store, clusterId } = await api.get('/v1/cluster');
  if (store === 'etcd') {
    const message = 'The cluster uses an etcd already: there is nothing to copy from managers';
    throw invalidOption('from', message);
  }
  if (options.preview === true && options.to === ownEtcd) {
    // The local etcd would start empty, so there is nothing to check.
    const content = await readManagers(api);
    const { from, to } = options;
    return out.show({ from, to, clusterId, ...countsOf(content), copied: false }, planText);
  }
  const { url } = api.address;
  const place = await openEtcd(options.to, { url, isNew: true });
  try {
    await new Move(session, place, clusterId).run(options);
  } finally {
    closeEtcd(place);
  }
}

class Move {
  readonly #canceled = new AbortController();

  constructor(
    private readonly session: Session,
    private readonly place: EtcdPlace,
    private readonly clusterId: string,
  ) {}

  async run({ from, to, preview, yes }: CopyOptions): Promise<void> {
    const { out } = this.session;
    const { copy, local, address } = this.place;
    const first = await readManagers(this.session.api);
    copy.demandRoom(await copy.read(), first, this.clusterId);
    const plan = { from, to, clusterId: this.clusterId, ...countsOf(first) };
    if (preview === true) return out.show({ ...plan, copied: false }, planText);
    out.note(planText(plan));
    if (!(await demandConsent('Copy, and then refuse changes on the managers?', yes))) return;
    process.once('SIGINT', () => this.#canceled.abort(new SkeinError('unavailable', 'Canceled')));
    await this.#write(first, false);
    const pausedAt = performance.now();
    const { quotaBytes, resume } = await this.#pause();
    const last = await this.#copyRest().catch(async (thrown: unknown) => {
      await resume();
      throw thrown;
    });
    if (local !== undefined) {
      await out.progress('starting the services on etcd', local.useStore('etcd'));
      await this.session.api.get('/v1/cluster');
    }
    const pausedMs = Math.round(performance.now() - pausedAt);
    const done = { ...plan, ...countsOf(last), copied: true, pausedMs };
    const next = `The managers refuse changes now. Set SKEIN_STORE=${address} for ipam, registry and gateway (with systemd: in /etc/skein/store.env), and restart them. Then stop the managers.
To continue with the managers instead: skein cluster quota ${quotaBytes || 'none'}`;
    out.show(done, () => copiedText(done, local === undefined ? next : undefined));
  }

  /** Repeats until nothing has changed meanwhile. */
  async #copyRest(): Promise<StoreContent> {
    for (let round = 1; round <= maxRounds; round += 1) {
      const content = await readManagers(this.session.api, this.#canceled.signal);
      await this.#write(content, true);
      const { revision } = await this.session.api.get('/v1/cluster');
      if (revision === content.revision) return content;
    }
    throw new SkeinError('unavailable', 'Leases are still expiring on the managers: try again');
  }

  async #write(content: StoreContent, isLast: boolean): Promise<void> {
    const bar = this.session.out.bar('copying');
    const onProgress = (done: number, total: number): void => {
      this.#canceled.signal.throwIfAborted();
      bar.at(done, total, `${done} of ${total} keys`);
    };
    const { clusterId } = this;
    await this.place.copy
      .write(content, { clusterId, isLast }, onProgress)
      .finally(() => bar.end());
  }

  /** The managers refuse writes until `resume` is called. Also returns their quota. */
  async #pause() {
    const { api } = this.session;
    const { quotaBytes } = withoutPause(await api.get('/v1/cluster/settings'));
    await api.post('/v1/cluster/settings', { quotaBytes: pausedQuotaBytes });
    const resume = async (): Promise<void> => {
      await api.post('/v1/cluster/settings', { quotaBytes });
      await api.delete('/v1/cluster/alarms', { alarm: 'nospace' });
    };
    return { quotaBytes, resume };
  }
}

async function readManagers(
  api: Api,
  signal = new AbortController().signal,
): Promise<StoreContent> {
  const loader = Store.loader();
  const reader = new BackupReader((bytes) => loader.push(bytes));
  const { parts } = await api.open('/v1/cluster/backup', {}, signal, '*/*');
  for await (const bytes of parts) reader.push(bytes);
  reader.finish();
  const content = contentOf(loader.finish());
  return { ...content, settings: withoutPause(content.settings) };
}

/** An interrupted copy has left the managers paused. */
function withoutPause<Settings extends { readonly quotaBytes: number } | undefined>(
  settings: Settings,
): Settings {
  return settings?.quotaBytes === pausedQuotaBytes ? { ...settings, quotaBytes: 0 } : settings;
}

export function countsOf({ revision, kvs, leases }: StoreContent) {
  return { revision, keys: kvs.length, leases: leases.length };
}

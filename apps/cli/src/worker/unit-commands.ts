// The part of `systemctl` and `journalctl` that Skein's commands and remedies use. With it, they
// work in the container of a worker as on any host. deploy/worker/systemctl sends their lines here.

import { matchesGlob } from 'node:path';
import { parseArgs } from 'node:util';
import type { WorkerSupervisor } from './worker-supervisor';
import type { Unit } from './unit';

const options = {
  property: { type: 'string' },
  value: { type: 'boolean' },
  unit: { type: 'string', short: 'u' },
  identifier: { type: 'string' },
  since: { type: 'string' },
} as const;

/** These verbs concern only systemd's own records. */
const withoutEffect = ['enable', 'unmask', 'reset-failed', 'daemon-reload'];

export class UnitCommands {
  readonly #units: Readonly<Record<string, Unit>>;

  constructor(private readonly supervisor: WorkerSupervisor) {
    this.#units = {
      'skein-upkeep.service': supervisor.upkeep,
      'skein-agent.service': supervisor.agent,
      'skein-plugin-proxy.service': supervisor.proxy,
    };
  }

  /** Returns the output, or throws. */
  async run(line: string): Promise<string> {
    const [program, ...args] = line.trim().split(/\s+/);
    const { values, positionals } = parseArgs({ args, options, strict: false });
    const { property = '', value, unit, identifier = unit ?? 'skein*', since = '' } = values;
    if (program === 'journalctl') return this.#log(String(identifier), String(since));
    const [verb = '', ...names] = positionals;
    if (withoutEffect.includes(verb)) return '';
    if (verb === 'show' || verb === 'status')
      return names.map((name) => this.#show(name, String(property), value === true)).join('\n\n');
    let output = '';
    for (const name of names) output += await this.#change(verb, fullName(name));
    return output;
  }

  #matching(pattern: string): Unit[] {
    const entries = Object.entries(this.#units);
    return entries.filter(([name]) => matchesGlob(name, fullName(pattern))).map(([, unit]) => unit);
  }

  #log(pattern: string, since: string): string {
    const sinceMs = Number(since.replace('@', '')) * 1_000 || 0;
    return this.#matching(pattern)
      .flatMap(({ log }) => log.filter(({ atMs }) => atMs >= sinceMs).map(({ line }) => line))
      .join('\n');
  }

  #show(name: string, wanted: string, onlyValues: boolean): string {
    const missing = { LoadState: 'not-found', ActiveState: 'inactive' };
    const known: Record<string, string> = {
      Id: fullName(name),
      ...(this.#units[fullName(name)]?.properties ?? missing),
    };
    return (wanted === '' ? Object.keys(known) : wanted.split(','))
      .map((property) => `${onlyValues ? '' : `${property}=`}${known[property] ?? ''}`)
      .join('\n');
  }

  async #change(verb: string, given: string): Promise<string> {
    const name = given === 'skein.target' ? 'skein-agent.service' : given;
    const units = this.#matching(name);
    if (verb === 'try-restart' && !units.some(({ isActive }) => isActive)) return '';
    if (!['start', 'stop', 'restart', 'try-restart'].includes(verb))
      throw new Error(`Skein's container has no '${verb}'. Restart the container instead.`);
    if (verb !== 'start') for (const unit of units) await unit.stop();
    return verb === 'stop' ? '' : this.#start(name);
  }

  async #start(name: string): Promise<string> {
    const { supervisor } = this;
    if (name === 'skein-cleanup.service') return supervisor.cleanUp();
    if (name === 'skein-upkeep.service') await supervisor.runUpkeep();
    else if (name in this.#units)
      await supervisor.startAgent().then(() => supervisor.ensureBootPlugin());
    else throw new Error(`${name} is not in Skein's container. Do this on the host.`);
    return '';
  }
}

const fullName = (name: string): string => (/[.*]/.test(name) ? name : `${name}.service`);

// Installs builds of Skein in a folder where `skein up` finds its programs. Each program can have separate settings and can be replaced by
// the one of another build, as an operator does it: running processes continue, and the new program is used from the next start.

import { cpSync, existsSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** Variables of the environment. `{NAME}` in a value stands for another variable of the same process. */
export type ProgramSettings = Readonly<Record<string, string>>;

export class Installation {
  readonly #settings = new Map<string, ProgramSettings>();
  readonly #copies = new Map<string, string>();
  /** The build that each program is from. */
  readonly #used = new Map<string, string>();

  constructor(
    private readonly folder: string,
    private readonly first: string,
  ) {
    mkdirSync(join(folder, '.skein'));
    install(first, folder);
    this.#copies.set(first, folder);
    const tools = join(first, '.skein', 'tools');
    if (existsSync(tools)) symlinkSync(tools, join(folder, '.skein', 'tools'));
  }

  /** Takes effect when the program starts next. */
  configure(program: string, settings: ProgramSettings): void {
    this.#settings.set(program, settings);
    this.use(program, this.#used.get(program) ?? this.first);
  }

  /** Uses the program of this build from its next start. */
  use(program: string, build: string): void {
    const place = join(this.folder, 'dist', `${program}.js`);
    // Kept in the same folder, since it loads files next to it.
    const own = join(this.folder, 'dist', `${program}.first.js`);
    if (!existsSync(own)) renameSync(place, own);
    const chosen = build === this.first ? own : join(this.#copyOf(build), 'dist', `${program}.js`);
    this.#used.set(program, build);
    writeFileSync(place, launcher(chosen, this.#settings.get(program) ?? {}));
  }

  #copyOf(build: string): string {
    const known = this.#copies.get(build);
    if (known !== undefined) return known;
    const folder = join(this.folder, `build-${this.#copies.size}`);
    mkdirSync(folder);
    install(build, folder);
    this.#copies.set(build, folder);
    return folder;
  }
}

/** Copies the programs, since the build may be replaced while the cluster runs. */
function install(build: string, folder: string): void {
  cpSync(join(build, 'dist'), join(folder, 'dist'), { recursive: true });
  symlinkSync(join(build, 'node_modules'), join(folder, 'node_modules'));
}

/** Sets `argv[1]` too, since a service starts only if its file is the program of the process. */
function launcher(program: string, settings: ProgramSettings): string {
  return [
    `for (const [name, value] of Object.entries(${JSON.stringify(settings)}))`,
    '  process.env[name] = value.replace(/\\{(\\w+)\\}/g, (_, other) => process.env[other] ?? "");',
    // A test can have a script run before the program.
    'if (process.env.PRELOAD) require(process.env.PRELOAD);',
    `process.argv[1] = ${JSON.stringify(program)};`,
    `import(${JSON.stringify(pathToFileURL(program).href)});`,
  ].join('\n');
}

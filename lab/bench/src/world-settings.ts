// The folders and programs that each benchmark in private namespaces is given.

export interface WorldSettings {
  readonly home: string;
  readonly dataDir: string;
  readonly natsServer: string;
  readonly profileDir?: string | undefined;
}

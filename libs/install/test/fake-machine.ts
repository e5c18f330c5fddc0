// A machine in a temporary folder, with a systemd that only notes which units run.

import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { putFile, type InstalledFile, type Machine } from '../src';

export class FakeMachine implements Machine {
  readonly root = mkdtempSync(join(tmpdir(), 'skein-host-'));
  readonly running = new Set<string>();

  has = (path: string): boolean => existsSync(join(this.root, path));
  put = (file: InstalledFile): void => putFile(this.root, file);
  remove = (path: string): void => rmSync(join(this.root, path), { recursive: true, force: true });
  delete = (): void => this.remove('/');

  async systemctl(verb: string, ...units: string[]): Promise<string> {
    if (verb === 'start') for (const unit of units) this.running.add(unit);
    if (verb === 'stop') for (const unit of units) this.running.delete(unit);
    return '';
  }
}

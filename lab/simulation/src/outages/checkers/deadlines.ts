// Reports a state that stays wrong for too long. The time of each state runs only while every look
// finds it, so a change of one container excuses no other.

import type { SystemRule } from '../../system/rules';
import type { CheckedWorld } from './checked-world';

export class Deadlines {
  private sinceMs = new Map<string, number>();
  private formerSinceMs = new Map<string, number>();

  constructor(private readonly world: CheckedWorld) {}

  beginLook(): void {
    this.formerSinceMs = this.sinceMs;
    this.sinceMs = new Map();
  }

  wrong(rule: SystemRule, limitMs: number, message: string): void {
    const { nowMs, violations } = this.world;
    const sinceMs = this.formerSinceMs.get(message) ?? nowMs();
    this.sinceMs.set(message, sinceMs);
    if (nowMs() - sinceMs > limitMs) violations.report(rule, `for ${limitMs} ms, ${message}`);
  }
}

// Whether the hosts have a change.

export function programmedText(behind: readonly string[]): string {
  return behind.length === 0 ? 'on all live hosts' : `not yet on ${behind.join(', ')}`;
}

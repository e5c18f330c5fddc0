// Reports an unhandled error before the process ends: the message, its causes, and a stack with places in the source.
// Without this, Node would print lines of the bundled program.

import { existsSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { dirname, relative, resolve } from 'node:path';
import { readOwnFile } from '@skein/machine';

type Kind = 'exception' | 'rejection';

/**
 * On an unhandled error, calls `tell` and ends the process with code 1. Only the last `tell` that was passed is
 * called.
 */
export function endOnCrash(tell: (thrown: unknown, kind: Kind) => void): void {
  const end = (kind: Kind) => (thrown: unknown) => {
    tell(withSources(thrown), kind);
    process.exit(1);
  };
  process.removeAllListeners('uncaughtException').on('uncaughtException', end('exception'));
  process.removeAllListeners('unhandledRejection').on('unhandledRejection', end('rejection'));
}

/** Returns the same error, with places in the source in its stack and in those of its causes. */
export function withSources<Thrown>(thrown: Thrown): Thrown {
  const maps = new Map<string, SourceMap | undefined>();
  for (let each: unknown = thrown; each instanceof Error; each = each.cause) {
    each.stack = readableStack(each.stack ?? String(each), maps);
  }
  return thrown;
}

const place = /(?:file:\/\/)?(\/[^\s():]+):(\d+):(\d+)/;

function readableStack(stack: string, maps: Map<string, SourceMap | undefined>): string {
  return stack
    .split('\n')
    .filter((line) => !/^\s+at .*\bnode:internal\//.test(line))
    .map((line) =>
      line.replace(place, (found, path: string, row: string, column: string) => {
        const map = maps.getOrInsertComputed(path, mapOf);
        const entry = map?.findEntry(Number(row) - 1, Number(column) - 1);
        if (entry === undefined || !('originalSource' in entry)) return found;
        const source = relative('.', resolve(dirname(path), entry.originalSource));
        return `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
      }),
    )
    .join('\n');
}

/** For a file of the bundle, whose source map is beside it. */
function mapOf(path: string): SourceMap | undefined {
  if (!existsSync(`${path}.map`)) return undefined;
  try {
    return new SourceMap(JSON.parse(readOwnFile(`${path}.map`)));
  } catch {
    return undefined;
  }
}

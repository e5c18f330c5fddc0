// Finds keys that a transaction could write twice. A revision has one event per key, so two operations that can both
// run must not write the same key (etcd: "duplicate key given in txn request"). Of a transaction's two branches only
// one runs.

import { search } from '@skein/basics';
import { spanHolds, spanOf, type Span } from './span';
import { refuse, type Fault, type Operation, type TransactionOperation } from './types';

interface Put {
  readonly key: string;
  readonly path: string;
  /** Index of the operation in its branch. Keys within one operation were checked when it was added. */
  position: number;
}
interface Deletion {
  readonly span: Span;
  readonly path: string;
  position: number;
}

export function writesFault(request: TransactionOperation): Fault {
  return new Footprint().transaction(request, '');
}

class Footprint {
  readonly puts: Put[] = [];
  readonly deletions: Deletion[] = [];

  transaction({ success, failure }: TransactionOperation, path: string): Fault {
    return this.branch(success, `${path}success.`) ?? this.branch(failure, `${path}failure.`);
  }

  /** Adds the writes of a branch after checking the branch itself. */
  private branch(operations: readonly Operation[], path: string): Fault {
    const own = new Footprint();
    for (const [position, operation] of operations.entries()) {
      const fault = own.operation(operation, `${path}${position}.`, position);
      if (fault !== undefined) return fault;
    }
    const fault = operations.length > 1 ? own.overlap() : undefined;
    this.puts.push(...own.puts);
    this.deletions.push(...own.deletions);
    return fault;
  }

  private operation(operation: Operation, path: string, position: number): Fault {
    if (operation.type === 'put') this.puts.push({ key: operation.key, path, position });
    if (operation.type === 'delete')
      this.deletions.push({ span: spanOf(operation), path, position });
    if (operation.type !== 'txn') return undefined;
    const inner = new Footprint();
    const fault = inner.transaction(operation, path);
    this.puts.push(...inner.puts.map((put) => ({ ...put, position })));
    this.deletions.push(...inner.deletions.map((deletion) => ({ ...deletion, position })));
    return fault;
  }

  private overlap(): Fault {
    const puts = this.puts.sort((one, other) =>
      one.key < other.key ? -1 : one.key > other.key ? 1 : one.position - other.position,
    );
    for (const [at, put] of puts.entries()) {
      const before = puts[at - 1];
      if (before?.key === put.key && before.position !== put.position)
        return twice(put.key, put.path);
    }
    for (const { span, path, position } of this.deletions) {
      const from = span.single ? span.key : span.from;
      const first = search(0, puts.length, (at) => (puts[at]?.key ?? '') < from);
      for (let at = first; at < puts.length; at += 1) {
        const put = puts[at];
        if (put === undefined || !spanHolds(span, put.key)) break;
        if (put.position !== position) return twice(put.key, path);
      }
    }
    return undefined;
  }
}

function twice(key: string, path: string): Fault {
  const message = 'A transaction can write each key only once';
  return refuse('invalid_request', message, { field: `${path}key`, facts: { key } });
}

// Words a report by the table. A report names a code, or one of its cases as `code.case`, and has a
// value for each word in braces there. So a wrong code or a missing value does not compile.

import type { RemedyStep } from '@skein/contracts';
import type { ProblemCase, ProblemKind } from './table/kind';
import { problemTable, type ProblemCode, type Table } from './table/table';

type Said<Code extends ProblemCode> = Table[Code][keyof Table[Code] & ('facts' | 'message')];

export type ReportId<Code extends ProblemCode = ProblemCode> = Code extends unknown
  ? Said<Code> extends string
    ? Code
    : `${Code}.${keyof Said<Code> & string}`
  : never;

type WordsIn<Text> = Text extends `${string}{${infer Word}}${infer Rest}`
  ? Word | WordsIn<Rest>
  : Text extends object
    ? WordsIn<Text[keyof Text & ('says' | 'remedy' | 'title' | 'run' | number)]>
    : never;

/** The texts of a report: those of its kind, and those of its case. */
type TextsOf<Id> = Id extends `${infer Code extends ProblemCode}.${infer Case}`
  ? Table[Code] | Said<Code>[Case & keyof Said<Code>]
  : Table[Id & ProblemCode] | Said<Id & ProblemCode>;
type StepsIn<Text> = Text extends { readonly steps: infer Steps } ? Steps : never;

type TextWords = { [Id in ReportId]: WordsIn<TextsOf<Id>> };
type StepWords = { [Id in ReportId]: WordsIn<StepsIn<TextsOf<Id>>> };

/** A step is left out if one of its values is undefined. */
export type ValuesOf<Id extends ReportId> = Record<TextWords[Id], string | number> &
  Record<StepWords[Id], string | number | undefined>;

export type Values = Readonly<Record<string, unknown>>;
export type Wording = ProblemKind & ProblemCase & { readonly code: ProblemCode };

export function wordingOf(id: ReportId): Wording {
  const [code, name = ''] = id.split('.') as [ProblemCode, string?];
  const kind = problemTable[code];
  const said = kind.facts ?? kind.message;
  const ofCase = typeof said === 'object' ? said[name] : said;
  return { code, ...kind, ...(typeof ofCase === 'object' ? ofCase : { says: ofCase ?? '' }) };
}

/** Returns what a report says, without the remedy that is added to `facts`. */
export function textOf<Id extends ReportId>(id: Id, values: ValuesOf<Id>): string {
  return filled(wordingOf(id).says, values);
}

/** Returns what a report says, followed by its commands. */
export function adviceOf<Id extends ReportId>(id: Id, values: ValuesOf<Id>): string {
  const commands = stepsOf(wordingOf(id), values).flatMap((step) =>
    step.action === 'run' ? step.command : [],
  );
  return [filled(wordingOf(id).says, values), ...commands].join(': ');
}

const wordPattern = /\{(\w+)\}|\b(?:HOST|NETWORK|NAME)\b/g;

/** A word in capitals that the subject does not have stays, for the operator to fill in. */
export function filled(template: string, values: Values): string {
  return template.replace(wordPattern, (word, name = word) => String(values[name] ?? word));
}

export function stepsOf({ steps = [] }: ProblemKind, values: Values): RemedyStep[] {
  const host = filled('HOST', values);
  return steps.flatMap((step): RemedyStep | [] => {
    if (step === 'boot HOST') return { action: 'boot', host };
    const words = [...step.run.matchAll(wordPattern)];
    if (words.some(([, name]) => name !== undefined && values[name] === undefined)) return [];
    return { action: 'run', command: filled(step.run, values), ...(step.on && { host }) };
  });
}

// Reads the YAML files that people write. JSON is YAML too, so one parser reads both and knows the
// lines. Every value is read as text: `no`, `1.10` and `0080` stay what their author typed. A
// missing value is an error, since a rule without it would allow more.

import { SkeinError } from '@skein/errors';
import { fileError, readText } from '@skein/machine';
import { closest } from 'fastest-levenshtein';
import { Composer, isAlias, isMap, isScalar, isSeq, Lexer, LineCounter, Parser, visit } from 'yaml';
import type { Alias, CST, Document, Node } from 'yaml';

interface Entry {
  readonly key: Node;
  readonly value: Node;
}

/** Aliases can repeat a list any number of times. */
const maxValuesPerMib = 250_000;
const maxMerges = 16;
/** A valid file needs a third of this. */
const maxDepth = 32;
const plainTags = /^tag:yaml\.org,2002:(str|int|float|bool|seq|map|merge)$/;

export class YamlFile {
  readonly #path: string;
  readonly #source: string;
  readonly #lines = new LineCounter();
  readonly #targets = new Map<Node, Node | undefined>();
  /** The offsets of fields, by paths such as `rules.3.from`. */
  readonly #places = new Map<string, number>();
  #valuesLeft: number;

  /** `maxMib` bounds the parser's time and memory. */
  constructor(path: string, maxMib: number) {
    const text = readText(path, 'file');
    if (text.length > maxMib * 1_024 * 1_024)
      throw fileError(path, 'file', `is larger than the limit of ${maxMib} MiB`);
    this.#path = path;
    this.#source = tidied(text);
    this.#valuesLeft = maxMib * maxValuesPerMib;
  }

  /** Parses the file, and returns the root of each document that is not empty. */
  roots(): Node[] {
    const composer = new Composer({ schema: 'failsafe', uniqueKeys: false });
    const documents = [...composer.compose(this.#tokens())];
    const [fault] = documents.flatMap(({ errors }) => errors);
    if (fault !== undefined)
      throw this.#errorAt(fault.pos[0], `Invalid YAML or JSON: ${fault.message}`);
    if (this.#source.includes('&')) for (const each of documents) this.#findAnchors(each);
    return documents.map(({ contents }) => contents as Node).filter((root) => !isEmpty(root));
  }

  error(node: Node, reason: string, code?: SkeinError['code']): SkeinError {
    return this.#errorAt(node.range?.[0] ?? 0, reason, code);
  }

  /** Remembers where a field is, for `located`. */
  note(field: string, node: Node): void {
    this.#places.set(field, node.range?.[0] ?? 0);
  }

  /** For `catch`: adds the line of the error's field, or of the nearest field around it. */
  readonly located = (thrown: unknown): never => {
    const { code, message, facts, field = '' } = SkeinError.from(thrown);
    for (const parts = field.split('.'); parts.length > 0; parts.pop()) {
      const offset = this.#places.get(parts.join('.'));
      if (offset !== undefined) throw this.#errorAt(offset, message, code, facts);
    }
    throw thrown;
  };

  /** A single value is a list of one. */
  items(node: Node): Node[] {
    const resolved = this.resolved(node);
    return isSeq(resolved) ? (resolved.items as Node[]) : [node];
  }

  /** Like `entries`, without the nodes of the keys. */
  fields(node: Node, known?: readonly string[]): Map<string, Node> {
    return new Map([...this.entries(node, known)].map(([name, { value }]) => [name, value]));
  }

  /** With `known`, other keys are refused, and keys `x-…` are left for anchors. */
  entries(node: Node, known?: readonly string[], depth = 0): Map<string, Entry> {
    const map = this.resolved(node);
    if (!isMap(map)) {
      const keys = known?.slice(0, 5).map((key) => `\`${key}:\``);
      throw this.error(node, `Expected ${keys?.join(', ') ?? 'a map, or `{}` for none'}`);
    }
    const own = new Map<string, Entry>();
    let merged: [string, Entry][] | undefined;
    for (const { key, value } of map.items as { key: Node; value: Node | null }[]) {
      const given = this.exactText(key);
      if (value === null) throw this.error(key, `\`${given}\` has no value`);
      if (given === '<<' && isPlain(key)) {
        if (merged) throw this.error(key, '`<<` is given twice: write `<<: [*first, *second]`');
        if (depth === maxMerges)
          throw this.error(key, 'Maps are merged into each other too deeply');
        merged = this.#merged(value, known, depth + 1);
        continue;
      }
      if (known && /^(x-|\$schema$)/i.test(given)) continue;
      const name = !known || known.includes(given) ? given : this.#knownKey(key, given, known);
      if (own.has(name)) throw this.error(key, `\`${name}\` is given twice`);
      own.set(name, { key, value });
    }
    return merged ? new Map([...merged, ...own]) : own;
  }

  text(node: Node): string {
    const scalar = this.resolved(node);
    if (!isScalar(scalar)) throw this.error(node, 'Expected a single value');
    const text = String(scalar.value).trim();
    if (isEmpty(scalar) || text === '') throw this.error(node, 'A value is missing');
    // YAML joins `- 80` and a further indented `- 443` to `80 - 443`, which would be a range.
    if (/\n[ \t]*-/.test(this.#source.slice(scalar.range?.[0], scalar.range?.[1]).trimEnd())) {
      throw this.error(node, 'The value continues on a line with `-`: align the items of the list');
    }
    return text;
  }

  /** Like `text`, but a text in quotes keeps its spaces, and may be empty. */
  exactText(node: Node): string {
    const scalar = isAlias(node) ? this.resolved(node) : node;
    if (!isScalar(scalar) || isPlain(scalar) || scalar.tag !== undefined) return this.text(node);
    return String(scalar.value);
  }

  resolved(node: Node): Node {
    if ((this.#valuesLeft -= 1) < 0) throw this.error(node, 'The file has too many values');
    const target = isAlias(node) ? this.#targets.get(node) : node;
    if (target === undefined)
      throw this.error(node, `The anchor &${(node as Alias).source} is not defined`);
    // YAML takes the `!` of `ports: ! 22` for a tag, and the rule would allow that port.
    if (target.tag === undefined || plainTags.test(target.tag)) return target;
    throw this.error(node, `The file has no tags and no negation: remove \`${target.tag}\``);
  }

  /** Stops at the first value that is nested too deeply, without reading the rest. */
  *#tokens(): Generator<CST.Token> {
    const parser = new Parser(this.#lines.addNewLine);
    this.#lines.addNewLine(0);
    for (const lexeme of new Lexer().lex(this.#source)) {
      yield* parser.next(lexeme);
      if (parser.stack.length > maxDepth)
        throw this.#errorAt(parser.offset, `The limit is ${maxDepth} levels of nesting`);
    }
    yield* parser.end();
  }

  /** The parser would search the whole document for each alias. */
  #findAnchors(document: Document): void {
    const anchors = new Map<string, Node>();
    visit(document, {
      Node: (_key, node) => {
        if (isAlias(node)) this.#targets.set(node, anchors.get(node.source));
        else if (node.anchor !== undefined) anchors.set(node.anchor, node);
      },
    });
  }

  /** Letter case, hyphens, underscores and a plural s do not matter. */
  #knownKey(key: Node, given: string, known: readonly string[]): string {
    const stem = (word: string): string => word.toLowerCase().replace(/[\s_-]|s$/g, '');
    const name = known.find((each) => stem(each) === stem(given));
    if (name !== undefined) return name;
    const shown = given.slice(0, 80);
    const nearest = closest(shown.toLowerCase(), known);
    throw this.error(key, `Unknown key \`${shown}\`: the nearest valid one is \`${nearest}\``);
  }

  /** The entries that `<<` adds. Of several maps the first one wins, so its entries come last. */
  #merged(node: Node, known: readonly string[] | undefined, depth: number): [string, Entry][] {
    return this.items(node)
      .toReversed()
      .flatMap((each) => {
        if (isMap(this.resolved(each))) return [...this.entries(each, known, depth)];
        throw this.error(each, '`<<` merges only maps, such as `*first` or `[*first, *second]`');
      });
  }

  #errorAt(
    offset: number,
    reason: string,
    code: SkeinError['code'] = 'invalid_request',
    facts: SkeinError['facts'] = {},
  ): SkeinError {
    const file = this.#path === '-' ? 'Standard input' : `File '${this.#path}'`;
    const { line } = this.#lines.linePos(offset);
    return new SkeinError(code, `${file}, line ${line}: ${reason}`, { field: 'file', facts });
  }
}

export function isEmpty(node: unknown): boolean {
  if (node === null) return true;
  return isScalar(node) && isPlain(node) && /^(|~|null|Null|NULL)$/.test(String(node.value));
}

function isPlain(node: Node): boolean {
  return isScalar(node) && node.type === 'PLAIN';
}

/** Removes what copying and editors add: a Markdown fence, `//` comments, spaces that do not break, and Ctrl-Z. Lines keep their numbers. */
function tidied(text: string): string {
  return text
    .replace(/(?<=^|[:-])[ \u00a0]+/gm, (run) => ' '.repeat(run.length))
    .replace(/^[ \t]*(```\w*|\/\/.*)$/gm, '')
    .replace(/\cZ\s*$/, '');
}

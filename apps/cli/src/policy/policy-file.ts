// Reads the file of `skein policy apply`. JSON is YAML too, so one parser reads both and knows the lines. Every value is read as text:
// `no`, `1.10` and `0080` stay what their author typed. A missing value is an error, since a rule without it would allow more.

import { SkeinError } from '@skein/errors';
import { fileError, readText } from '@skein/machine';
import { parseRules, policyLimits, selectorKey, type GivenRule } from '@skein/share';
import { isAlias, isMap, isScalar, isSeq, LineCounter, parseAllDocuments, visit } from 'yaml';
import type { Alias, Document, Node } from 'yaml';

export interface PolicyFile {
  readonly rules: GivenRule[];
  /** For `catch`: adds the line to an error about one of the rules. */
  readonly located: (thrown: unknown) => never;
}

/** Far more than the largest list of rules needs. It bounds the parser's time. */
const maxLength = 2 * 1_024 * 1_024;
/** Aliases can repeat a list any number of times. */
const maxValues = 500_000;
const maxMerges = 16;
const plainTags = /^tag:yaml\.org,2002:(str|int|float|bool|seq|map|merge)$/;

export function readPolicyFile(path: string, network: string): PolicyFile {
  const text = readText(path, 'file');
  if (text.length > maxLength) throw fileError(path, 'file', 'is larger than the limit of 2 MiB');
  const reader = new RulesReader(path, text);
  const rules = reader.rules(network);
  const located = (thrown: unknown): never => {
    const { code, message, field = '' } = SkeinError.from(thrown);
    const node = reader.places.get(/^rules\.\d+\.\w+/.exec(field)?.[0] ?? '');
    if (node === undefined) throw thrown;
    throw new SkeinError(code, reader.error(node, message).message, { field: 'file' });
  };
  try {
    parseRules(rules);
  } catch (thrown) {
    located(thrown);
  }
  return { rules, located };
}

class RulesReader {
  /** By the field's name in the request, such as `rules.3.from`. */
  readonly places = new Map<string, Node>();
  readonly #path: string;
  readonly #source: string;
  readonly #lines = new LineCounter();
  readonly #documents: Document.Parsed[];
  readonly #targets = new Map<Node, Node | undefined>();
  #values = 0;

  constructor(path: string, text: string) {
    this.#path = path;
    this.#source = tidied(text);
    const options = {
      schema: 'failsafe',
      lineCounter: this.#lines,
      prettyErrors: false,
      uniqueKeys: false,
    } as const;
    this.#documents = parseAllDocuments(this.#source, options);
  }

  rules(network: string): GivenRule[] {
    const [fault] = this.#documents.flatMap(({ errors }) => errors);
    if (fault !== undefined)
      throw this.#errorAt(fault.pos[0], `Invalid YAML or JSON: ${fault.message}`);
    const filled = this.#documents.filter(({ contents }) => !isEmpty(contents));
    if (filled.length === 0) {
      throw fileError(this.#path, 'file', 'is empty; to delete all rules, write `rules: []`');
    }
    const rules: GivenRule[] = [];
    for (const document of filled) {
      this.#findAnchors(document);
      for (const item of this.#listOf(document.contents as Node, network)) {
        if (rules.length === policyLimits.rulesOfNetwork) {
          throw this.error(
            item,
            `A network has at most ${rules.length.toLocaleString('en')} rules`,
            'limit_reached',
          );
        }
        rules.push(this.#rule(item, `rules.${rules.length}.`));
      }
    }
    return rules;
  }

  error(node: Node, reason: string, code?: SkeinError['code']): SkeinError {
    return this.#errorAt(node.range?.[0] ?? 0, reason, code);
  }

  #errorAt(
    offset: number,
    reason: string,
    code: SkeinError['code'] = 'invalid_request',
  ): SkeinError {
    const file = this.#path === '-' ? 'Standard input' : `File '${this.#path}'`;
    const { line } = this.#lines.linePos(offset);
    return new SkeinError(code, `${file}, line ${line}: ${reason}`, { field: 'file' });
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

  /** Also reads the output of `skein policy list --json`. */
  #listOf(root: Node, network: string): Node[] {
    if (isSeq(root)) return root.items as Node[];
    const fields = this.#fields(root, ['rules', 'network', 'policy', 'revision', 'unmatched']);
    const [list, policy] = [fields.get('rules'), fields.get('policy')];
    if (policy !== undefined && !fields.has('revision')) {
      throw this.error(
        policy,
        `A file has only rules: use \`skein network update ${network} --policy\``,
      );
    }
    const resolved = list && this.#resolved(list);
    if (isSeq(resolved)) return resolved.items as Node[];
    throw this.error(
      list ?? root,
      'Expected `rules:` and a list of rules, or `rules: []` for none',
    );
  }

  #rule(node: Node, at: string): GivenRule {
    const fields = this.#fields(node, ['name', 'from', 'to', 'ports']);
    for (const [name, value] of fields) this.places.set(`${at}${name}`, value);
    const [name, from, to, ports] = ['name', 'from', 'to', 'ports'].map((key) => fields.get(key));
    if (from === undefined || to === undefined) {
      throw this.error(node, `The rule lacks \`${from === undefined ? 'from' : 'to'}\``);
    }
    const sides = { from: this.#selector(from), to: this.#selector(to) };
    return {
      ...(name && { name: this.#text(name) }),
      ...sides,
      ...(ports && { ports: this.#items(ports).map((each) => this.#text(each)) }),
    };
  }

  /** Text, or a map such as `{ service: web, labels: { tier: front } }`. */
  #selector(node: Node): string {
    const resolved = this.#resolved(node);
    if (isSeq(resolved))
      throw this.error(node, 'A rule has one selector for each side: write a rule for each');
    if (!isMap(resolved)) return this.#text(node);
    const terms = [...this.#fields(node, ['service', 'name', 'labels', 'outside'])].map(
      ([kind, value]) => {
        if (kind !== 'labels') return `${kind}=${this.#text(value)}`;
        if (!isMap(this.#resolved(value))) return `label:${this.#text(value)}`;
        const labels = [...this.#fields(value)].map(([key, each]) => [key, this.#text(each)]);
        if (labels.length === 0) throw this.error(value, 'Expected at least one label');
        return selectorKey({ labels: Object.fromEntries(labels) as Record<string, string> });
      },
    );
    return terms.join(',');
  }

  /** A single value is a list of one. */
  #items(node: Node): Node[] {
    const resolved = this.#resolved(node);
    return isSeq(resolved) ? (resolved.items as Node[]) : [node];
  }

  /** With `known`, other keys are refused; letter case and a plural s do not matter, and keys `x-…` are left for anchors. */
  #fields(node: Node, known?: readonly string[], depth = 0): Map<string, Node> {
    const map = this.#resolved(node);
    if (!isMap(map))
      throw this.error(
        node,
        `Expected ${known?.map((key) => `\`${key}:\``).join(', ') ?? 'labels'}`,
      );
    const own = new Map<string, Node>();
    let merged: [string, Node][] | undefined;
    for (const { key, value } of map.items as { key: Node; value: Node | null }[]) {
      const given = this.#text(key);
      if (value === null) throw this.error(key, `\`${given}\` has no value`);
      if (given === '<<') {
        if (merged) throw this.error(key, '`<<` is given twice: write `<<: [*first, *second]`');
        if (depth === maxMerges)
          throw this.error(key, 'Maps are merged into each other too deeply');
        merged = this.#merged(value, known, depth + 1);
        continue;
      }
      if (known && /^(x-|\$schema$)/i.test(given)) continue;
      const singular = (word: string): string => word.toLowerCase().replace(/s$/, '');
      const name = known ? known.find((each) => singular(each) === singular(given)) : given;
      if (name === undefined)
        throw this.error(
          key,
          `Unknown key \`${given.slice(0, 80)}\`: expected ${known?.join(', ')}`,
        );
      if (own.has(name)) throw this.error(key, `\`${name}\` is given twice`);
      own.set(name, value);
    }
    return new Map([...(merged ?? []), ...own]);
  }

  /** The fields that `<<` adds. Of several maps the first one wins, so its fields come last. */
  #merged(node: Node, known: readonly string[] | undefined, depth: number): [string, Node][] {
    return this.#items(node)
      .toReversed()
      .flatMap((each) => {
        if (isMap(this.#resolved(each))) return [...this.#fields(each, known, depth)];
        throw this.error(each, '`<<` merges only maps, such as `*first` or `[*first, *second]`');
      });
  }

  #text(node: Node): string {
    const scalar = this.#resolved(node);
    if (!isScalar(scalar)) throw this.error(node, 'Expected a single value');
    const text = String(scalar.value).trim();
    if (isEmpty(scalar) || text === '') throw this.error(node, 'A value is missing');
    // YAML joins `- 80` and a further indented `- 443` to `80 - 443`, which would be a range.
    if (/\n[ \t]*-/.test(this.#source.slice(scalar.range?.[0], scalar.range?.[1]).trimEnd())) {
      throw this.error(node, 'The value continues on a line with `-`: align the items of the list');
    }
    return text;
  }

  #resolved(node: Node): Node {
    if ((this.#values += 1) > maxValues) throw this.error(node, 'The file has too many values');
    const target = isAlias(node) ? this.#targets.get(node) : node;
    if (target === undefined)
      throw this.error(node, `The anchor &${(node as Alias).source} is not defined`);
    // YAML takes the `!` of `ports: ! 22` for a tag, and the rule would allow that port.
    if (target.tag === undefined || plainTags.test(target.tag)) return target;
    throw this.error(node, `Rules have no tags and no negation: remove \`${target.tag}\``);
  }
}

function isEmpty(node: unknown): boolean {
  return (
    node === null ||
    (isScalar(node) && node.type === 'PLAIN' && /^(|~|null|Null|NULL)$/.test(String(node.value)))
  );
}

/** Removes what copying and editors add: a Markdown fence, `//` comments, spaces that do not break, and Ctrl-Z. Lines keep their numbers. */
function tidied(text: string): string {
  return text
    .replace(/(?<=^|[:-])[ \u00a0]+/gm, (run) => ' '.repeat(run.length))
    .replace(/^[ \t]*(```\w*|\/\/.*)$/gm, '')
    .replace(/\cZ\s*$/, '');
}

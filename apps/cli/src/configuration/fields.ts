// The parts of which the file's format is built. Each knows how its value is read, how it is
// exported, and its JSON Schema, so these three cannot differ.

import { SkeinError } from '@skein/errors';
import { isScalar, type Node } from 'yaml';
import { isEmpty, type YamlFile } from '../framework/yaml-file';

export interface Field<Value> {
  readonly schema: object;
  /** `path` names the field for later errors, as in `networks.shop.mtu`. */
  read(file: YamlFile, node: Node, path: string): Value;
  write(value: Value): unknown;
}

export type ValueOf<Of> = Of extends Field<infer Value> ? Value : never;

/** Returns the spelling of a flag, such as `host-access` for `hostAccess`. */
export const keyOf = (name: string): string => name.replace(/[A-Z]/g, '-$&').toLowerCase();

/** Adds the node's line to the errors of a parser. */
function parsedAt<Value>(file: YamlFile, node: Node, parse: () => Value): Value {
  try {
    return parse();
  } catch (thrown) {
    const code = thrown instanceof SkeinError ? thrown.code : undefined;
    throw file.error(node, (thrown as Error).message, code);
  }
}

/** Gives a field's value another form. `parse` may throw. */
export function converted<Given, Value>(
  field: Field<Given>,
  parse: (given: Given) => Value,
  format: (value: Value) => Given,
): Field<Value> {
  return {
    schema: field.schema,
    read: (file, node, path) => {
      const given = field.read(file, node, path);
      return parsedAt(file, node, () => parse(given));
    },
    write: (value) => field.write(format(value)),
  };
}

/** Gives a field a further check of its value. */
export function checked<Value>(field: Field<Value>, check: (given: Value) => Value): Field<Value> {
  return converted(field, check, (value) => value);
}

export function scalar<Value>(
  schema: object,
  parse: (text: string) => Value,
  write: (value: Value) => unknown = (value) => value,
): Field<Value> {
  return {
    schema,
    read: (file, node) => {
      const text = file.exactText(node);
      return parsedAt(file, node, () => parse(text));
    },
    write,
  };
}

/** A single item may stand for the list. */
export function list<Item>(item: Field<Item>): Field<Item[]> {
  return {
    schema: { anyOf: [{ type: 'array', items: item.schema }, item.schema] },
    read: (file, node, path) => file.items(node).map((each) => item.read(file, each, path)),
    write: (items) => items.map((each) => item.write(each)),
  };
}

/** A map with fixed keys, each of which may be left out. */
export function record<Fields extends Record<string, Field<unknown>>>(
  fields: Fields,
): Field<{ readonly [Name in keyof Fields]?: ValueOf<Fields[Name]> }> {
  const all = Object.entries(fields).map(([name, field]) => ({ name, field, key: keyOf(name) }));
  const keys = all.map(({ key }) => key);
  return {
    schema: {
      type: ['object', 'null'],
      properties: Object.fromEntries(all.map(({ key, field }) => [key, field.schema])),
      patternProperties: { '^(x-|<<$|\\$schema$)': {} },
      additionalProperties: false,
    },
    read: (file, node, path) => {
      const entries = isEmpty(node) ? undefined : file.entries(node, keys);
      const values = all.flatMap(({ name, field, key }) => {
        const entry = entries?.get(key);
        if (entry === undefined) return [];
        const ownPath = path === '' ? name : `${path}.${name}`;
        file.note(ownPath, entry.key);
        return [[name, field.read(file, entry.value, ownPath)]];
      });
      return Object.fromEntries(values);
    },
    write: (value) => {
      const given = all.filter(({ name }) => value[name] !== undefined);
      return Object.fromEntries(
        given.map(({ name, field, key }) => [key, field.write(value[name])]),
      );
    },
  };
}

/** A map whose keys the user chooses. */
export function named<Value>(
  parseName: (text: string) => string,
  field: Field<Value>,
): Field<ReadonlyMap<string, Value>> {
  return {
    schema: { type: 'object', additionalProperties: field.schema },
    read: (file, node, path) => {
      const values = new Map<string, Value>();
      for (const [text, { key, value }] of file.entries(node)) {
        const name = parsedAt(file, key, () => parseName(text));
        if (values.has(name)) throw file.error(key, `\`${name}\` is given twice`);
        file.note(`${path}.${name}`, key);
        values.set(name, field.read(file, value, `${path}.${name}`));
      }
      return values;
    },
    write: (values) => {
      const sorted = [...values].sort(([a], [b]) => (a < b ? -1 : 1));
      return Object.fromEntries(sorted.map(([name, value]) => [name, field.write(value)]));
    },
  };
}

/** A map for which a single value may stand. The export has that value unless it is undefined. */
export function orShort<Value>(long: Field<Value>, short: Field<Value>): Field<Value> {
  return {
    schema: { anyOf: [short.schema, long.schema] },
    read: (file, node, path) =>
      (isScalar(file.resolved(node)) ? short : long).read(file, node, path),
    write: (value) => short.write(value) ?? long.write(value),
  };
}

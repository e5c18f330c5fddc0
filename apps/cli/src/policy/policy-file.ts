// Reads rules from a file: that of `skein policy apply`, or a network of `skein apply`.

import { fileError } from '@skein/machine';
import { parseRules, policyLimits, selectorKey, type GivenRule } from '@skein/share';
import { isMap, isSeq, type Node } from 'yaml';
import { YamlFile } from '../framework/yaml-file';

export interface PolicyFile {
  readonly rules: GivenRule[];
  /** For `catch`: adds the line to an error about one of the rules. */
  readonly located: (thrown: unknown) => never;
}

/** Far more than the largest list of rules needs. */
const maxMib = 2;

export function readPolicyFile(path: string, network: string): PolicyFile {
  const file = new YamlFile(path, maxMib);
  const roots = file.roots();
  if (roots.length === 0)
    throw fileError(path, 'file', 'is empty; to delete all rules, write `rules: []`');
  const items = roots.flatMap((root) => listOf(file, root, network));
  const rules = readRules(file, items, 'rules');
  try {
    parseRules(rules);
  } catch (thrown) {
    file.located(thrown);
  }
  return { rules, located: file.located };
}

/** Also reads the output of `skein policy list --json`. */
function listOf(file: YamlFile, root: Node, network: string): Node[] {
  if (isSeq(root)) return root.items as Node[];
  const fields = file.fields(root, ['rules', 'network', 'policy', 'revision', 'unmatched']);
  const [list, policy] = [fields.get('rules'), fields.get('policy')];
  if (policy !== undefined && !fields.has('revision')) {
    const reason = `A file has only rules: remove \`policy\`, apply the file, and then run \`skein network update ${network} --policy ${file.text(policy)}\``;
    throw file.error(policy, reason);
  }
  return ruleItems(file, list ?? root);
}

export function ruleItems(file: YamlFile, list: Node): Node[] {
  const resolved = file.resolved(list);
  if (isSeq(resolved)) return resolved.items as Node[];
  throw file.error(list, 'Expected `rules:` and a list of rules, or `rules: []` for none');
}

/** `path` is the field of the list, under which the lines of the rules are noted. */
export function readRules(file: YamlFile, items: readonly Node[], path: string): GivenRule[] {
  const { rulesOfNetwork: limit } = policyLimits;
  const surplus = items[limit];
  if (surplus === undefined) return items.map((item, at) => readRule(file, item, `${path}.${at}`));
  const reason = `A network has at most ${limit.toLocaleString('en')} rules`;
  throw file.error(surplus, reason, 'limit_reached');
}

function readRule(file: YamlFile, node: Node, path: string): GivenRule {
  const fields = file.fields(node, ['name', 'from', 'to', 'ports']);
  for (const [name, value] of fields) file.note(`${path}.${name}`, value);
  const [name, from, to, ports] = ['name', 'from', 'to', 'ports'].map((key) => fields.get(key));
  if (from === undefined || to === undefined) {
    throw file.error(node, `The rule lacks \`${from === undefined ? 'from' : 'to'}\``);
  }
  const sides = { from: readSelector(file, from), to: readSelector(file, to) };
  return {
    ...(name && { name: file.text(name) }),
    ...sides,
    ...(ports && { ports: file.items(ports).map((each) => file.text(each)) }),
  };
}

/** Text, or a map such as `{ service: web, labels: { tier: front } }`. */
function readSelector(file: YamlFile, node: Node): string {
  const resolved = file.resolved(node);
  if (isSeq(resolved))
    throw file.error(node, 'A rule has one selector for each side: write a rule for each');
  if (!isMap(resolved)) return file.text(node);
  const terms = [...file.fields(node, ['service', 'name', 'labels', 'outside'])].map(
    ([kind, value]) => {
      if (kind !== 'labels') return `${kind}=${file.text(value)}`;
      if (!isMap(file.resolved(value))) return `label:${file.text(value)}`;
      const labels = [...file.fields(value)].map(([key, each]) => [key, file.text(each)]);
      if (labels.length === 0) throw file.error(value, 'Expected at least one label');
      return selectorKey({ labels: Object.fromEntries(labels) as Record<string, string> });
    },
  );
  return terms.join(',');
}

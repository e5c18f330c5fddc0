// The nft commands for changes of a firewall, in an order in which they work as one transaction.

import type { Change } from './kernel';
import type { Chain, FirewallObject, Hook, NamedSet, SetElement } from './objects';

/** A rule can name only what exists, and nothing can be deleted while a rule or an element names it. */
const writing = [
  'tables',
  'emptied chains',
  'replaced chains',
  'deleted elements',
  'declarations',
  'content',
] as const;
const deleting = [
  'emptied sets',
  'deleted chains',
  'deleted sets',
  'deleted counters',
  'deleted tables',
] as const;
const stages = [...writing, ...deleting];

type Commands = Partial<Record<(typeof stages)[number], readonly string[]>>;

/** Throws if a name could be read as more than a name. */
export function nftScript(changes: readonly Change[]): string[] {
  return linesOf(commandsOfAll(changes), stages);
}

/**
 * The script as one transaction, or as two. A chain that is deleted keeps its rules for some milliseconds after its sets are empty, and
 * drops what it should pass. So where sets go, chains are first only emptied.
 */
export function nftTransactions(changes: readonly Change[]): string[] {
  const all = commandsOfAll(changes);
  const losesSets = all.some((each) => 'deleted sets' in each || 'deleted tables' in each);
  const scripts = (losesSets ? [writing, deleting] : [stages]).map((some) => linesOf(all, some));
  return scripts.flatMap((lines) => (lines.length === 0 ? [] : lines.join('\n')));
}

function linesOf(all: readonly Commands[], some: readonly (keyof Commands)[]): string[] {
  return some.flatMap((stage) => joined(all.flatMap((commands) => commands[stage] ?? [])));
}

/** With more, the list of a command may not fit into a netlink attribute. */
const maxElementsPerCommand = 500;

/** Elements of the same set share a command, since the library's work for a command is many times that for an element. */
function joined(commands: readonly string[]): string[] {
  const lines: (string | { head: string; elements: string[] })[] = [];
  const lists = new Map<string, string[]>();
  for (const command of commands) {
    const [, head, element] = /^((?:add|delete) element [^{]+)\{ (.*) \}$/.exec(command) ?? [];
    const list = lists.get(head ?? '');
    if (head === undefined || element === undefined) lines.push(command);
    else if (list !== undefined && list.length < maxElementsPerCommand) list.push(element);
    else {
      const elements = [element];
      lists.set(head, elements);
      lines.push({ head, elements });
    }
  }
  return lines.map((line) =>
    typeof line === 'string' ? line : `${line.head}{ ${line.elements.join(', ')} }`,
  );
}

/** A set that goes keeps its elements until no rule reads it: a packet that is still in the former rules would not find them. */
function commandsOfAll(changes: readonly Change[]): Commands[] {
  const goneSets = new Set(
    changes.flatMap(({ action, object }) =>
      action === 'remove' && object.kind === 'set' ? `${object.table} ${object.name}` : [],
    ),
  );
  return changes.map((change) => {
    const { object } = change;
    const commands = commandsOf(change);
    return object.kind === 'element' && goneSets.has(`${object.table} ${object.set}`)
      ? { 'emptied sets': commands['deleted elements'] ?? [] }
      : commands;
  });
}

function commandsOf(change: Change): Commands {
  const object = change.object as FirewallObject;
  const table = checked(object.table, /^[a-z0-9]+ [\w./-]+$/);
  const isPut = change.action === 'put';
  switch (object.kind) {
    case 'table': {
      // Deleting something that does not exist would fail, so it is added first. Adding also wakes a dormant table.
      const [add, gone] = [`add table ${table}`, `delete table ${table}`];
      if (!isPut)
        return { 'emptied chains': [add, `flush table ${table}`], 'deleted tables': [gone] };
      return { tables: [...(change.replaces ? [add, gone] : []), add] };
    }
    case 'counter': {
      const counter = `counter ${table} ${checked(object.name)}`;
      return isPut
        ? { declarations: [`add ${counter}`] }
        : { 'deleted counters': [`delete ${counter}`] };
    }
    case 'chain':
      return chainCommands(object, change);
    case 'set':
      return setCommands(object, change);
    case 'element':
      return elementCommands(object, change);
  }
}

function chainCommands({ table, name, hook, rules }: Chain, change: Change): Commands {
  const chain = `chain ${table} ${checked(name)}`;
  // The kernel may have deleted the chain with its device.
  const emptied = [`add ${chain}`, `flush ${chain}`];
  if (change.action === 'remove')
    return { 'emptied chains': emptied, 'deleted chains': [`delete ${chain}`] };
  const content = rules.map((rule) => `add rule ${table} ${name} ${checked(rule, /^[^\n;#]+$/)}`);
  const found = change.found as Chain | undefined;
  // A hook can't be changed in place.
  if (hookText(hook) !== hookText(found?.hook) || change.replaces) {
    return {
      'emptied chains': emptied,
      'replaced chains': [`delete ${chain}`, `add ${chain}${hookText(hook)}`],
      content,
    };
  }
  // A base chain that has vanished must fail, not come back without its hook.
  return { 'emptied chains': hook === undefined ? emptied : [`flush ${chain}`], content };
}

function hookText(hook: Hook | undefined): string {
  if (hook === undefined) return '';
  const device = hook.device === undefined ? '' : ` device "${checked(hook.device, /^[^"\n]+$/)}"`;
  return ` { type ${hook.type} hook ${hook.name}${device} priority ${hook.priority}; policy ${hook.policy}; }`;
}

function setCommands(
  { table, name, type, hasTimeouts, filledByRules: limits, content }: NamedSet,
  change: Change,
): Commands {
  const set = `${type.includes(' : ') ? 'map' : 'set'} ${table} ${checked(name)}`;
  if (change.action === 'remove') return { 'deleted sets': [`delete ${set}`] };
  const dynamic =
    limits &&
    ` size ${limits.maxElements}; flags dynamic,timeout; timeout ${limits.timeoutSeconds}s;`;
  const declaration = `add ${set} { type ${type};${dynamic ?? (hasTimeouts ? ' flags timeout;' : '')} }`;
  const elements = content?.map((element) => checked(element, /^[^\n;#{}]+$/)).join(', ');
  return {
    declarations: [...(change.replaces ? [`delete ${set}`] : []), declaration],
    content: [
      ...(elements === undefined ? [] : [`flush ${set}`]),
      ...(elements ? [`add element ${table} ${name} { ${elements} }`] : []),
    ],
  };
}

function elementCommands(
  { table, set, key, counter, value }: SetElement,
  change: Change,
): Commands {
  const words = /^[\w.:/ -]+$/;
  const element = `element ${table} ${checked(set)} { ${checked(key, words)}`;
  const gone = { 'deleted elements': [`delete ${element} }`] };
  if (change.action === 'remove') return gone;
  const data = counter === undefined ? value && checked(value, words) : `"${checked(counter)}"`;
  const added = `add ${element}${data === undefined ? '' : ` : ${data}`} }`;
  return { ...(change.replaces ? gone : {}), content: [added] };
}

function checked(text: string, pattern = /^[\w./-]+$/): string {
  if (!pattern.test(text)) throw new Error(`'${text}' can't be part of an nft command`);
  return text;
}

// Writes YAML that `YamlFile` and other programs read back exactly. Each value has one line.

const plainPattern = /^[a-z0-9]([\w./=,:-]*[\w/])?$/i;
const keywordOrNumber = /^(true|false|null|yes|no|on|off|y|n|[\d_:.e-]+|0[box]\w+)$/i;
/** JSON leaves these as they are, but readers refuse them or take them for spaces. */
const unprintable = /[\u007f-\u00a0\u2028\u2029\ufeff\ufffe\uffff]/g;

export function yamlText(data: object): string {
  return linesOf(data).join('\n');
}

function linesOf(data: object): string[] {
  if (Array.isArray(data)) {
    return data.flatMap((item: unknown) =>
      (isBlock(item) ? linesOf(item) : [inline(item)]).map(
        (line, at) => `${at === 0 ? '-' : ' '} ${line}`,
      ),
    );
  }
  return Object.entries(data).flatMap(([key, value]) => {
    if (!isBlock(value)) return `${inline(key)}: ${inline(value)}`;
    return [`${inline(key)}:`, ...linesOf(value).map((line) => `  ${line}`)];
  });
}

/** A list of single values stays on one line, and so does an empty map. */
function isBlock(value: unknown): value is object {
  if (Array.isArray(value)) return value.some(isBlock);
  return typeof value === 'object' && Object.keys(value ?? {}).length > 0;
}

function inline(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(inline).join(', ')}]`;
  if (typeof value === 'string' && plainPattern.test(value) && !keywordOrNumber.test(value))
    return value;
  const escaped = (text: string) => `\\u${text.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(value).replace(unprintable, escaped);
}

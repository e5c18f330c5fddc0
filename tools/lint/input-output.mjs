// Three ESLint rules: files are read, files are written and text is printed through
// `@skein/machine`.

const modulePattern = (names) => `/^(node:)?(${names.replaceAll('/', '\\u002f')})$/`;
const fs = modulePattern('fs|fs/promises');
const from = (modules) =>
  `:matches(ImportDeclaration, ExportNamedDeclaration)[source.value=${modules}][importKind!="type"]`;

/** Ways to get a whole module, which would hide the functions that are used. */
const wholeModule = (modules) => [
  `${from(modules)} > :matches(ImportDefaultSpecifier, ImportNamespaceSpecifier)`,
  `:matches(ImportExpression, ExportAllDeclaration)[source.value=${modules}]`,
  `CallExpression[arguments.0.value=${modules}]`,
];

const imported = (modules, names) => [
  `${from(modules)} > ImportSpecifier[imported.name=${names}]`,
  `${from(modules)} > ExportSpecifier[local.name=${names}]`,
];

/** `process.name`, `globalThis.process['name']` and `const { name } = process`. */
const ofProcess = (names) => [
  `MemberExpression:matches([object.name="process"], [object.property.name="process"]):matches([property.name=${names}], [property.value=${names}])`,
  `VariableDeclarator[init.name="process"] > ObjectPattern > Property[key.name=${names}]`,
  ...imported(modulePattern('process'), names),
];

function forbid(selectors, message) {
  return {
    meta: { type: 'problem', schema: [], messages: { forbidden: message } },
    create: (context) => ({
      [selectors.join(', ')]: (node) => context.report({ node, messageId: 'forbidden' }),
    }),
  };
}

const readers = '/^(readFile|readFileSync|createReadStream|readLines|openAsBlob|promises)$/';
const writers = '/^(write|writeSync|writeFile|writeFileSync|appendFileSync|createWriteStream)$/';

const changesFile =
  /^(writeFile|appendFile|createWriteStream|rename|link|symlink|copyFile|cp|f?truncate|fsync|fdatasync)(Sync)?$/;
const opensFile = /^open(Sync)?$/;

function opensForReading(identifier) {
  const { callee, arguments: args } = identifier.parent;
  return callee === identifier && (args.length === 1 || args[1]?.value === 'r');
}

/**
 * Reports each use instead of the import, so that an exception covers only one call. `one-reader`
 * refuses imports of the whole module.
 */
const oneFileWriter = {
  meta: {
    type: 'problem',
    schema: [],
    messages: {
      forbidden:
        'Write files with replaceFile or Journal of @skein/machine, which keep the old content after a crash or on a full disk.',
    },
  },
  create: (context) => ({
    [[changesFile, opensFile].flatMap((names) => imported(fs, names)).join(', ')](node) {
      if (node.type === 'ExportSpecifier') return context.report({ node, messageId: 'forbidden' });
      const [{ references }] = context.sourceCode.getDeclaredVariables(node);
      for (const { identifier } of references) {
        if (opensFile.test(node.imported.name) && opensForReading(identifier)) continue;
        context.report({ node: identifier, messageId: 'forbidden' });
      }
    },
  }),
};

export default {
  rules: {
    'one-reader': forbid(
      [
        ...imported(fs, readers),
        ...wholeModule(fs),
        `CallExpression > MemberExpression.callee[property.name=${readers}]`,
        // Checking whether standard input is a terminal reads nothing.
        ...ofProcess('/^(stdin|loadEnvFile)$/').map(
          (selector) => `${selector}:not([parent.property.name="isTTY"])`,
        ),
      ],
      'Read files with @skein/machine, which accepts the encodings and line ends of common editors and explains errors.',
    ),
    'one-file-writer': oneFileWriter,
    'one-writer': forbid(
      [
        ...ofProcess('/^(stdout|stderr)$/'),
        'MemberExpression[object.name="console"]',
        'MemberExpression[object.name="globalThis"][property.name="console"]',
        'VariableDeclarator[init.name="console"]',
        `CallExpression[callee.name=${writers}][arguments.0.raw=/^[12]$/]`,
        'Literal[value=/^\\u002fdev\\u002f(stdout|stderr|tty)$/]',
        from(modulePattern('console|tty')),
        ...imported(modulePattern('util'), '"styleText"'),
      ],
      'Print with @skein/machine, which shows escape sequences in names as text. Colors are in @skein/cli-output.',
    ),
  },
};

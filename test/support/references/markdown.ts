// The parts of Markdown that the generated references use.

export const generatedNote =
  'This page is generated. To change it, change the code and run `npm run docs`.';

/** Escapes what Markdown would take for a tag or for emphasis, except in code. */
export const prose = (text: string): string =>
  text.replaceAll(/`[^`]*`|[<*]/g, (found) => (found.length > 1 ? found : `\\${found}`));

export const codeBlock = (language: string, text: string): string =>
  text === '' ? '' : `\`\`\`${language}\n${text}\n\`\`\``;

/** Empty without rows. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  if (rows.length === 0) return '';
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => prose(cell).replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n');
}

export const page = (blocks: readonly string[]): string =>
  `${blocks.filter((block) => block !== '').join('\n\n')}\n`;

// Files with one setting in each line, as systemd and shells read them.

import { fileError, readText } from './user-file';

const assignment = /^(?:export\s+)?([A-Z][A-Z0-9_]*)\s*=\s*(.*)$/;
/** In single quotes, in double quotes, or a word without quotes. A comment may follow. */
const valueAndComment = /^('[^']*'|"(?:[^"\\]|\\.)*"|[^'"“”„‘’]*?)(?:\s+#.*)?$/;

/** Lines of `NAME=value`, in a form that systemd and a shell both read. Refuses a line instead of skipping it. */
export function readSettings(path: string, field: string): string {
  let settings = '';
  for (const [at, text] of readText(path, field).split('\n').entries()) {
    const line = text.trim();
    if (line === '' || /^[#;]/.test(line)) continue;
    const [, name, rest = ''] = assignment.exec(line) ?? [];
    const value = valueAndComment.exec(rest.replace(/^[“„‘]([^']*)[”“’]$/, "'$1'"))?.[1];
    if (name === undefined || value === undefined) {
      throw fileError(path, field, `has no setting of the form NAME=value in line ${at + 1}`);
    }
    const needsQuotes = /^[^'"]/.test(value) && /\s/.test(value);
    settings += needsQuotes ? `${name}='${value}'\n` : `${name}=${value}\n`;
  }
  if (settings === '') throw fileError(path, field, 'contains no settings');
  return settings;
}

/** The last value of each setting, without its quotes. Skips other lines. */
export function settingsIn(text: string): Record<string, string> {
  const pairs = text.split('\n').flatMap((line) => {
    const [, name, value = ''] = assignment.exec(line.trim()) ?? [];
    return name === undefined ? [] : [[name, value.replace(/^(['"])(.*)\1$/, '$2')] as const];
  });
  return Object.fromEntries(pairs);
}

// Parses docs/reference/errors.md, which explains every error code: each `### code` section has the cause in its first line and
// the remedy in its second. The caller reads the file.

export interface ErrorHelp {
  readonly code: string;
  readonly cause: string;
  readonly remedy: string;
}

/** All sections with both lines, in the order of the file. */
export function parseErrorHelp(markdown: string): ErrorHelp[] {
  const sections = markdown.split(/^### /m).slice(1);
  return sections.flatMap((section) => {
    const [code = '', cause = '', remedy = ''] = section.split('\n').map((line) => line.trim());
    return cause === '' || remedy === '' ? [] : [{ code, cause, remedy }];
  });
}

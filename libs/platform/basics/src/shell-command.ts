// Writes commands that people paste into a shell. Each value stays one word, and runs nothing.

const plainWord = /^[\w./:,+@-][\w./:,+@=-]*$/;
/** A terminal does not show these as they are, and a backtick ends the command in a message. */
const unshowable = /[\p{C}\u2028\u2029`]/u;

/** A tag for templates. A list gives one word for each of its items. */
export function shellCommand(
  parts: TemplateStringsArray,
  ...values: readonly (string | readonly string[])[]
): string {
  return String.raw({ raw: parts }, ...values.map((value) => [value].flat().map(word).join(' ')));
}

function word(text: string): string {
  if (plainWord.test(text)) return text;
  if (!unshowable.test(text)) return `'${text.replaceAll("'", `'\\''`)}'`;
  const bytes = (other: string) => [...new TextEncoder().encode(other)];
  const escapes = (other: string) =>
    bytes(other).map((byte) => `\\x${byte.toString(16).padStart(2, '0')}`);
  return `$'${text.replace(/[^\w .-]/gu, (other) => escapes(other).join(''))}'`;
}

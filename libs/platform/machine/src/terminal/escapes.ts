// Tells Skein's own escape sequences from those in names, values and messages, which could recolor, hide or overwrite text.
// Both end up in the same strings. So Skein's carry a random number as their first parameter, which the writer removes.

const mark = `\x1b[${String(Math.random()).replace(/\D/g, '')};`;

/** Control characters except tab and line feed, line separators, and the characters that reverse the direction of text. */
const unsafe = /[\0-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]/g;

/** Lets the `ESC [` sequences in the text pass the writer. Only for constants, and for text that `forTerminal` has returned. */
export function trusted(text: string): string {
  return text.replaceAll('\x1b[', mark);
}

/** The text as it will be shown, so that it can be measured. Trusted sequences stay trusted. */
export function printable(text: string): string {
  return text.split(mark).map(escapeUnsafe).join(mark);
}

/** Like `printable`, for a place where a tab or a line feed would break the layout. */
export function printableLine(text: string): string {
  return printable(text).replace(/[\t\n]/g, escapeOf);
}

/** What the writer sends. */
export function forTerminal(text: string): string {
  return text.split(mark).map(escapeUnsafe).join('\x1b[');
}

function escapeUnsafe(text: string): string {
  return text.replace(unsafe, escapeOf);
}

const shortEscapes: Readonly<Record<string, string>> = { '\t': '\\t', '\n': '\\n', '\r': '\\r' };

/** In JSON's notation, so that printed JSON keeps its value. */
function escapeOf(character: string): string {
  return shortEscapes[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

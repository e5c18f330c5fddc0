// Finds the word that somebody has probably meant.

export function nearestWord(given: string, words: readonly string[]): string | undefined {
  return words.toSorted((a, b) => editDistance(given, a) - editDistance(given, b))[0];
}

/** Returns how many characters must be added, removed or replaced. */
function editDistance(one: string, other: string): number {
  let above = Array.from({ length: other.length + 1 }, (_, at) => at);
  for (const [index, character] of [...one].entries()) {
    const row = [index + 1];
    for (const [at, otherCharacter] of [...other].entries()) {
      const replaced = above[at]! + Number(character !== otherCharacter);
      row.push(Math.min(replaced, above[at + 1]! + 1, row[at]! + 1));
    }
    above = row;
  }
  return above[other.length]!;
}

/**
 * Guesses the intended name: the only one that starts with `word`, or else one with a small edit distance. Returns
 * undefined if none is close.
 */
export function findClosestName(word: string, names: readonly string[]): string | undefined {
  const [prefixMatch, ...others] = names.filter((name) => name.startsWith(word));
  if (word.length > 1 && prefixMatch !== undefined && others.length === 0) return prefixMatch;
  let bestMatch: string | undefined;
  let minDistance = Number.POSITIVE_INFINITY;
  for (const name of names) {
    const distance =
      sortLetters(word) === sortLetters(name) && word !== name ? 1 : computeEditDistance(word, name);
    if (distance < minDistance && distance <= countAllowedTypos(word, name)) {
      bestMatch = name;
      minDistance = distance;
    }
  }
  return bestMatch;
}

/** Longer words may have more typos, but a domain that both names share doesn't count, because most hosts have it. */
function countAllowedTypos(word: string, name: string): number {
  const domain = [...word.matchAll(/\./gu)].find(({ index }) => name.endsWith(word.slice(index)));
  return Math.max(1, Math.floor((domain?.index ?? word.length) / 3));
}

/** Normalizes a word so that letters in the wrong order or case count as a single typo. */
const sortLetters = (text: string) => [...text.toLowerCase()].sort().join('');

function computeEditDistance(a: string, b: string): number {
  let previousRow = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (const [row, letter] of [...a].entries()) {
    const currentRow = [row + 1];
    for (let column = 1; column <= b.length; column++) {
      const substitutionCost = (previousRow[column - 1] ?? 0) + (letter === b[column - 1] ? 0 : 1);
      currentRow.push(
        Math.min(substitutionCost, (previousRow[column] ?? 0) + 1, (currentRow[column - 1] ?? 0) + 1),
      );
    }
    previousRow = currentRow;
  }
  return previousRow[b.length] ?? 0;
}

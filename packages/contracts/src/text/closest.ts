/**
 * Guesses the intended name: the only one that starts with `word`, or else one with a small edit distance. Returns
 * undefined if none is close.
 */
export function closest(word: string, names: readonly string[]): string | undefined {
  const [longer, ...others] = names.filter((name) => name.startsWith(word));
  if (word.length > 1 && longer !== undefined && others.length === 0) return longer;
  let found: string | undefined;
  let least = Math.max(1, Math.floor(word.length / 3)) + 1;
  for (const name of names) {
    const distance = Math.min(distanceOf(word, name), sorted(word) === sorted(name) ? 1 : least);
    if (distance < least) [found, least] = [name, distance];
  }
  return found;
}

/** Normalizes a word so that letters in the wrong order or case count as a single typo. */
const sorted = (text: string) => [...text.toLowerCase()].sort().join('');

function distanceOf(a: string, b: string): number {
  let above = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (const [row, letter] of [...a].entries()) {
    const line = [row + 1];
    for (let column = 1; column <= b.length; column++) {
      const replaced = (above[column - 1] ?? 0) + (letter === b[column - 1] ? 0 : 1);
      line.push(Math.min(replaced, (above[column] ?? 0) + 1, (line[column - 1] ?? 0) + 1));
    }
    above = line;
  }
  return above[b.length] ?? 0;
}

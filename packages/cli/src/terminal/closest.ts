/** The name that was probably meant: the only one that begins so, or one with few other letters. Undefined: none is near. */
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

/** Letters in the wrong order or case count as one slip. */
const sorted = (text: string) => [...text.toLowerCase()].sort().join('');

/** How many letters are to be added, removed or replaced (Levenshtein). */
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

/**
 * Whether a string matches a shell glob, with the syntax of Salt's `fnmatch`: `*`, `?`, `[seq]`, `[!seq]`. It backtracks
 * only to the last `*`, so the time is at most the product of the two lengths for any pattern.
 */
export function matchesGlob(glob: string, text: string): boolean {
  const [wanted, given] = [recallParts(glob), [...text]];
  let [at, from] = [0, 0];
  let star = -1;
  let resume = 0;
  while (from < given.length) {
    if (wanted[at] === '*') {
      star = at;
      resume = from;
      at += 1;
    } else if (fits(wanted[at], given[from] as string)) {
      at += 1;
      from += 1;
    } else if (star >= 0) {
      at = star + 1;
      resume += 1;
      from = resume;
    } else return false;
  }
  return wanted.slice(at).every((one) => one === '*');
}

/** One character of a glob, or a set. */
type Part = string | ((character: string) => boolean);

function fits(part: Part | undefined, character: string): boolean {
  return typeof part === 'function' ? part(character) : part === '?' || part === character;
}

/** A rule matches the same few globs against every minion. */
const parsed = new Map<string, readonly Part[]>();
const MOST_PARSED = 2000;

function recallParts(glob: string): readonly Part[] {
  let parts = parsed.get(glob);
  if (parts === undefined) {
    if (parsed.size === MOST_PARSED) parsed.clear();
    parts = partsOf(glob);
    parsed.set(glob, parts);
  }
  return parts;
}

function partsOf(glob: string): Part[] {
  const characters = [...glob];
  const parts: Part[] = [];
  for (let at = 0; at < characters.length; at++) {
    const character = characters[at] as string;
    const end = character === '[' ? endOfSet(characters, at) : -1;
    parts.push(end > 0 ? setOf(characters.slice(at + 1, end)) : character);
    at = Math.max(at, end);
  }
  return parts;
}

/** Finds the `]` that closes a set, skipping one that is the set's first member. Returns -1 if the `[` is a literal. */
function endOfSet(characters: readonly string[], start: number): number {
  const from = characters[start + 1] === '!' ? start + 3 : start + 2;
  return characters.indexOf(']', from);
}

function setOf(given: readonly string[]): (character: string) => boolean {
  const negated = given[0] === '!';
  const set = negated ? given.slice(1) : given;
  const has = (character: string) => {
    for (let at = 0; at < set.length; at++) {
      const [from, dash, to] = set.slice(at, at + 3);
      if (dash === '-' && to !== undefined) {
        if (character >= (from as string) && character <= to) return true;
        at += 2;
      } else if (character === from) return true;
    }
    return false;
  };
  return negated ? (character) => !has(character) : has;
}

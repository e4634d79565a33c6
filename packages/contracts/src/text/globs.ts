/**
 * Whether a string matches a shell glob, with the syntax of Salt's `fnmatch`: `*`, `?`, `[seq]`, `[!seq]`. It backtracks
 * only to the last `*`, so the time is at most the product of the two lengths for any pattern.
 */
export function matchesGlob(glob: string, text: string): boolean {
  const tokens = parseGlobCached(glob);
  const characters = [...text];
  let tokenIndex = 0;
  let textIndex = 0;
  let starIndex = -1;
  let resumeIndex = 0;
  while (textIndex < characters.length) {
    if (tokens[tokenIndex] === '*') {
      starIndex = tokenIndex;
      resumeIndex = textIndex;
      tokenIndex += 1;
    } else if (matchesToken(tokens[tokenIndex], characters[textIndex] as string)) {
      tokenIndex += 1;
      textIndex += 1;
    } else if (starIndex >= 0) {
      tokenIndex = starIndex + 1;
      resumeIndex += 1;
      textIndex = resumeIndex;
    } else return false;
  }
  return tokens.slice(tokenIndex).every((token) => token === '*');
}

/** One character of a glob, or a set. */
type GlobToken = string | ((character: string) => boolean);

function matchesToken(token: GlobToken | undefined, character: string): boolean {
  return typeof token === 'function' ? token(character) : token === '?' || token === character;
}

/** A rule matches the same few globs against every minion. */
const globCache = new Map<string, readonly GlobToken[]>();
const MAX_CACHED_GLOBS = 2000;

function parseGlobCached(glob: string): readonly GlobToken[] {
  let tokens = globCache.get(glob);
  if (tokens === undefined) {
    if (globCache.size === MAX_CACHED_GLOBS) globCache.clear();
    tokens = parseGlob(glob);
    globCache.set(glob, tokens);
  }
  return tokens;
}

function parseGlob(glob: string): GlobToken[] {
  const characters = [...glob];
  const tokens: GlobToken[] = [];
  for (let index = 0; index < characters.length; index++) {
    const character = characters[index] as string;
    const end = character === '[' ? findSetEnd(characters, index) : -1;
    tokens.push(end > 0 ? createSetMatcher(characters.slice(index + 1, end)) : character);
    index = Math.max(index, end);
  }
  return tokens;
}

/** Finds the `]` that closes a set, skipping one that is the set's first member. Returns -1 if the `[` is a literal. */
function findSetEnd(characters: readonly string[], start: number): number {
  const from = characters[start + 1] === '!' ? start + 3 : start + 2;
  return characters.indexOf(']', from);
}

function createSetMatcher(members: readonly string[]): (character: string) => boolean {
  const negated = members[0] === '!';
  const set = negated ? members.slice(1) : members;
  const has = (character: string) => {
    for (let index = 0; index < set.length; index++) {
      const [from, dash, to] = set.slice(index, index + 3);
      if (dash === '-' && to !== undefined) {
        if (character >= (from as string) && character <= to) return true;
        index += 2;
      } else if (character === from) return true;
    }
    return false;
  };
  return negated ? (character) => !has(character) : has;
}

/** These operators run JavaScript on the server. */
const CODE = /^\$(?:where|function|accumulator)$/u;
/** Salt.Box computes these fields. No document has them, so MongoDB would find the wrong minions. */
const COMPUTED = /^(?:extra|last_activity_seconds)(?=\.|$)/u;
const LOGIC = /^\$(?:and|or|nor)$/u;

/** Returns the reason why a collection's query must not be run, or undefined if it is safe. */
export function findObstacle(query: unknown): string | undefined {
  if (typeof query !== 'object' || Array.isArray(query)) return 'its query is not a mapping';
  const operator = wordsIn(query).keys.find((key) => CODE.test(key));
  if (operator !== undefined) return `its query runs code with ${operator}`;
  const [field] = fieldsOf(query).flatMap((name) => COMPUTED.exec(name) ?? []);
  return field && `its query uses "${field}", which only Salt.Box can compute`;
}

function membersOf(part: unknown): [string, unknown][] {
  return typeof part === 'object' && part !== null ? Object.entries(part) : [];
}

/** The fields of a minion that a query reads. */
function fieldsOf(query: unknown): string[] {
  return membersOf(query).flatMap(([key, part]) => {
    if (LOGIC.test(key)) return membersOf(part).flatMap(([, one]) => fieldsOf(one));
    if (key !== '$expr') return [key];
    return wordsIn(part).texts.flatMap((text) => (text.startsWith('$') ? text.slice(1) : []));
  });
}

/** Collects all keys and strings, at any depth. */
function wordsIn(part: unknown, found = { keys: [] as string[], texts: [] as string[] }) {
  if (typeof part === 'string') found.texts.push(part);
  for (const [key, child] of membersOf(part)) {
    found.keys.push(key);
    wordsIn(child, found);
  }
  return found;
}

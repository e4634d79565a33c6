/** These operators run JavaScript on the server. */
const CODE = /^\$(?:where|function|accumulator)$/u;
/** Salt.Box computes these fields. No document has them, so MongoDB would find the wrong minions. */
const COMPUTED = /^(?:collection|extra|last_activity_seconds)(?=\.|$)/u;
const LOGIC = /^\$(?:and|or|nor)$/u;
/** These read a minion's fields without naming them in a way that `fieldsOf` finds. */
const INDIRECT = /^\$(?:getField$|\$(?:ROOT|CURRENT)\b)/u;
const OBJECT_ID = /^[0-9a-f]{24}$/iu;
/** The forms of a string that Salt.Box treats as a date. A time without an offset is in UTC. */
const DATE = /^\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d:\d\d|T\d\d:\d\d:\d\d\.\d{3}(?<zone>Z|\+\d\d:\d\d))?$/u;

/** Returns the reason why a collection's query must not be run, or undefined if it is safe. */
export function findObstacle(query: unknown): string | undefined {
  if (typeof query !== 'object' || Array.isArray(query)) return 'its query is not a mapping';
  const { keys, texts } = wordsIn(query);
  const operator = keys.find((key) => CODE.test(key));
  if (operator !== undefined) return `its query runs code with ${operator}`;
  const opaque = findOpaque(query);
  if (opaque !== undefined)
    return `its query uses ${opaque}, which may read fields that only Salt.Box can compute`;
  const [field] = fieldsOf(query).flatMap((name) => COMPUTED.exec(name) ?? []);
  if (field !== undefined) return `its query uses "${field}", which only Salt.Box can compute`;
  // Some versions of Salt.Box also try such a string as an ObjectId, and the database doesn't say which one wrote it.
  if (topFieldsOf(query).has('_id') && texts.some((text) => OBJECT_ID.test(text)))
    return 'its query compares "_id" with a string';
  const invalid = texts.find((text) => DATE.test(text) && dateOf(text) === undefined);
  return invalid && `its query contains the invalid date ${invalid}`;
}

/** Converts the strings that look like dates, as Salt.Box does before it runs a query. BSON values are kept. */
export function convertDates(part: unknown): unknown {
  if (typeof part === 'string') return dateOf(part) ?? part;
  if (Array.isArray(part)) return part.map(convertDates);
  if (typeof part !== 'object' || part === null || Object.getPrototypeOf(part) !== Object.prototype)
    return part;
  return Object.fromEntries(membersOf(part).map(([key, child]) => [key, convertDates(child)]));
}

function dateOf(text: string): Date | undefined {
  const found = DATE.exec(text);
  if (found === null) return undefined;
  const date = new Date(`${text.replace(' ', 'T')}${found.groups?.zone ? '' : 'Z'}`);
  // JavaScript reads February 30 as a day in March.
  const day = text.slice(0, 10);
  return Number.isNaN(date.getTime()) || !new Date(day).toISOString().startsWith(day) ? undefined : date;
}

/** The top-level fields of a minion that a query reads, without operators and variables. */
export function topFieldsOf(query: unknown): Set<string> {
  return new Set(fieldsOf(query).flatMap((name) => /^[^$.][^.]*/u.exec(name) ?? []));
}

function membersOf(part: unknown): [string, unknown][] {
  return typeof part === 'object' && part !== null ? Object.entries(part) : [];
}

/** Finds an operator or variable that hides which fields the query reads, such as `$jsonSchema`. */
function findOpaque(query: unknown): string | undefined {
  return membersOf(query).flatMap(([key, part]) => {
    if (LOGIC.test(key)) return membersOf(part).flatMap(([, one]) => findOpaque(one) ?? []);
    if (key !== '$expr') return key.startsWith('$') && key !== '$comment' ? [key] : [];
    const { keys, texts } = wordsIn(part);
    return [...keys, ...texts].flatMap((word) => INDIRECT.exec(word) ?? []);
  })[0];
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

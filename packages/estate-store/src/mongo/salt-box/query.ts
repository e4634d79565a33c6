/** These operators run JavaScript on the server. */
const CODE_OPERATOR = /^\$(?:where|function|accumulator)$/u;
/** Salt.Box computes these fields. No document has them, so MongoDB would find the wrong minions. */
const COMPUTED_FIELD = /^(?:collection|extra|last_activity_seconds)(?=\.|$)/u;
const LOGICAL_OPERATOR = /^\$(?:and|or|nor)$/u;
/** These read a minion's fields without naming them in a way that `listFields` finds. */
const INDIRECT_FIELD_ACCESS = /^\$(?:getField$|\$(?:ROOT|CURRENT)\b)/u;
const OBJECT_ID = /^[0-9a-f]{24}$/iu;
/** The forms of a string that Salt.Box treats as a date. A time without an offset is in UTC. */
const DATE = /^\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d:\d\d|T\d\d:\d\d:\d\d\.\d{3}(?<zone>Z|\+\d\d:\d\d))?$/u;

/** Returns the reason why a collection's query must not be run, or undefined if it is safe. */
export function findQueryProblem(query: unknown): string | undefined {
  if (typeof query !== 'object' || Array.isArray(query)) return 'its query is not a mapping';
  const { keys, texts } = collectStrings(query);
  const operator = keys.find((key) => CODE_OPERATOR.test(key));
  if (operator !== undefined) return `its query runs code with ${operator}`;
  const opaque = findOpaqueOperator(query);
  if (opaque !== undefined)
    return `its query uses ${opaque}, which may read fields that only Salt.Box can compute`;
  const [field] = listFields(query).flatMap((name) => COMPUTED_FIELD.exec(name) ?? []);
  if (field !== undefined) return `its query uses "${field}", which only Salt.Box can compute`;
  // Some versions of Salt.Box also try such a string as an ObjectId, and the database doesn't say which one wrote it.
  if (listTopLevelFields(query).has('_id') && texts.some((text) => OBJECT_ID.test(text)))
    return 'its query compares "_id" with a string';
  const invalid = texts.find((text) => DATE.test(text) && parseDate(text) === undefined);
  return invalid && `its query contains the invalid date ${invalid}`;
}

/** Converts the strings that look like dates, as Salt.Box does before it runs a query. BSON values are kept. */
export function convertDates(node: unknown): unknown {
  if (typeof node === 'string') return parseDate(node) ?? node;
  if (Array.isArray(node)) return node.map(convertDates);
  if (typeof node !== 'object' || node === null || Object.getPrototypeOf(node) !== Object.prototype)
    return node;
  return Object.fromEntries(listEntries(node).map(([key, child]) => [key, convertDates(child)]));
}

function parseDate(text: string): Date | undefined {
  const match = DATE.exec(text);
  if (match === null) return undefined;
  const date = new Date(`${text.replace(' ', 'T')}${match.groups?.zone ? '' : 'Z'}`);
  // JavaScript reads February 30 as a day in March.
  const day = text.slice(0, 10);
  return Number.isNaN(date.getTime()) || !new Date(day).toISOString().startsWith(day) ? undefined : date;
}

/** The top-level fields of a minion that a query reads, without operators and variables. */
export function listTopLevelFields(query: unknown): Set<string> {
  return new Set(listFields(query).flatMap((name) => /^[^$.][^.]*/u.exec(name) ?? []));
}

function listEntries(node: unknown): [string, unknown][] {
  return typeof node === 'object' && node !== null ? Object.entries(node) : [];
}

/** Finds an operator or variable that hides which fields the query reads, such as `$jsonSchema`. */
function findOpaqueOperator(query: unknown): string | undefined {
  return listEntries(query).flatMap(([key, node]) => {
    if (LOGICAL_OPERATOR.test(key))
      return listEntries(node).flatMap(([, clause]) => findOpaqueOperator(clause) ?? []);
    if (key !== '$expr') return key.startsWith('$') && key !== '$comment' ? [key] : [];
    const { keys, texts } = collectStrings(node);
    return [...keys, ...texts].flatMap((text) => INDIRECT_FIELD_ACCESS.exec(text) ?? []);
  })[0];
}

/** The fields of a minion that a query reads. */
function listFields(query: unknown): string[] {
  return listEntries(query).flatMap(([key, node]) => {
    if (LOGICAL_OPERATOR.test(key)) return listEntries(node).flatMap(([, clause]) => listFields(clause));
    if (key !== '$expr') return [key];
    return collectStrings(node).texts.flatMap((text) => (text.startsWith('$') ? text.slice(1) : []));
  });
}

/** Collects all keys and strings, at any depth. */
function collectStrings(node: unknown, result = { keys: [] as string[], texts: [] as string[] }) {
  if (typeof node === 'string') result.texts.push(node);
  for (const [key, child] of listEntries(node)) {
    result.keys.push(key);
    collectStrings(child, result);
  }
  return result;
}

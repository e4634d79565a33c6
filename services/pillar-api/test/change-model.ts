// An independent model of what minions receive, where secrets end up and which merges fail. It shares no code with
// pillar-api or the merge.
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';

export type Pillar = {
  pid: string;
  name: string;
  tgt_id: string;
  pillarenv: string;
  is_secret: boolean;
  clock: number;
  value: unknown;
  outline?: unknown;
  /** Tells the encryptions of a whole secret apart. Without it, they all count as the same secret. */
  ciphertext?: string | undefined;
};
export type Minion = { master: string; id: string; collections: string[]; clock: number };

/** Pillar names are unique, so a minion's merge is simply all the pillars of its collections. */
export type State = { pillars: Pillar[]; minions: Minion[] };

export type Rights = { mayReveal(name: string): boolean; mayJoin: boolean };

/** A reference, or a secret identified by its field ID or pid. */
type Leaf = { pillar: Pillar; path: string; tag: string; content: string };

function leavesOf(pillar: Pillar): Leaf[] {
  if (pillar.outline === undefined)
    return pillar.is_secret ? [{ pillar, path: '', tag: '!sealed', content: pillar.pid }] : [];
  const visit = (value: unknown, path: string): Leaf[] =>
    Object.entries(typeof value === 'object' && value !== null ? value : {}).flatMap(([key, member]) =>
      key.startsWith('!') ? { pillar, path, tag: key, content: member } : visit(member, `${path}:${key}`),
    );
  return visit(pillar.outline, '');
}

function placeOf({ pillar, path }: Leaf): string {
  return `${pillar.name}${path} in ${pillar.tgt_id}`;
}

const SECRET = '\0secret ';
/** The placeholder for the value of a broken reference. */
const MISSING = '\0missing';

/** Returns the pillar that a reference points to and the path within it, or undefined if there is no such value. */
function targetOf(reference: string, pillars: readonly Pillar[]) {
  const [name, key] = reference.split(':');
  const pillar = pillars.find((one) => one.name === name);
  const exists = key === undefined || Object.hasOwn(Object(pillar?.outline ?? pillar?.value), key);
  return pillar !== undefined && exists ? { pillar, key } : undefined;
}

/** Returns the secrets that a leaf resolves to within these pillars. */
function resolve(leaf: Leaf, pillars: readonly Pillar[], trail: readonly string[] = []): Leaf[] {
  if (leaf.tag === '!sealed') return [leaf];
  const target = trail.includes(leaf.content) ? undefined : targetOf(leaf.content, pillars);
  return (target === undefined ? [] : leavesOf(target.pillar))
    .filter(({ path }) => target?.key === undefined || path === `:${target.key}`)
    .flatMap((one) => resolve(one, pillars, [...trail, leaf.content]));
}

/** Returns a minion's merged pillar, with each secret replaced by its identifier. */
function merge({ pillars }: State, minion: Minion | undefined): Record<string, unknown> {
  const own = pillars.filter(({ tgt_id }) => minion?.collections.includes(tgt_id));
  const contentOf = ({ outline, is_secret, pid, value, ciphertext = '' }: Pillar) =>
    outline ?? (is_secret ? SECRET + pid + ciphertext : value);
  const fill = (value: unknown, trail: readonly string[]): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map((item) => fill(item, trail));
    if ('!sealed' in value) return SECRET + value['!sealed'];
    if (!('!secret-ref' in value))
      return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, fill(member, trail)]));
    const reference = String(value['!secret-ref']);
    const target = trail.includes(reference) ? undefined : targetOf(reference, own);
    if (target === undefined) return MISSING;
    const content = contentOf(target.pillar);
    const found = fill(target.key === undefined ? content : Object(content)[target.key], [
      ...trail,
      reference,
    ]);
    return isBroken(found) ? MISSING : found;
  };
  return Object.fromEntries(own.map((pillar) => [pillar.name, fill(contentOf(pillar), [])]));
}

function isBroken(value: unknown): boolean {
  return typeof value === 'object' && value !== null
    ? Object.values(value).some(isBroken)
    : value === MISSING;
}

export const keyOf = ({ master, id }: Minion) => `${master}/${id}`;

/**
 * Returns each minion's merged pillar before and after a change. A moved minion keeps its earlier key, and deleted
 * minions are omitted.
 */
function mergeAll(before: State, after: State) {
  const gone = before.minions.find((one) => !after.minions.map(keyOf).includes(keyOf(one)));
  return after.minions.map((minion) => {
    const former = before.minions.find((one) => keyOf(one) === keyOf(minion)) ?? gone;
    return { key: keyOf(former ?? minion), had: merge(before, former), has: merge(after, minion) };
  });
}

/** Returns the minions whose merge worked before and fails now. */
export function newlyFailing(before: State, after: State): string[] {
  return mergeAll(before, after).flatMap(({ key, had, has }) => (isBroken(has) && !isBroken(had) ? key : []));
}

/** Returns each minion's changed paths and their new values, skipping minions whose merge fails before or after. */
export function differenceOf(
  before: State,
  after: State,
  mask: string,
): Map<string, Record<string, unknown>> {
  const masked = (value: unknown) =>
    value &&
    JSON.parse(
      JSON.stringify(value, (_, one) => (typeof one === 'string' && one.startsWith(SECRET) ? mask : one)),
    );
  const kindOf = (value: unknown) => (Array.isArray(value) ? 'list' : typeof value);
  const diff = (had: unknown, has: unknown, path: readonly string[]): [string, unknown][] => {
    if (typeof has !== 'object' || kindOf(had) !== kindOf(has))
      return had === has ? [] : [[path.join(':'), masked(has)]];
    const keys = Object.keys({ ...(had as object), ...has });
    return keys.flatMap((key) => diff(Object(had)[key], Object(has)[key], [...path, key]));
  };
  const whole = mergeAll(before, after).filter(({ had, has }) => !isBroken([had, has]));
  return new Map(whole.map(({ key, had, has }) => [key, Object.fromEntries(diff(had, has, []))]));
}

/** Returns the members of a collection that a change removes, and those whose pillar or memberships it changes. */
export function findTouched(before: State, after: State, collection: string) {
  const isMember = (minion?: Minion) => minion?.collections.includes(collection) ?? false;
  const find = ({ minions }: State, minion: Minion) => minions.find((one) => keyOf(one) === keyOf(minion));
  const viewOf = (state: State, minion?: Minion) => [minion?.collections, merge(state, minion)];
  return {
    removed: before.minions.filter((minion) => isMember(minion) && !find(after, minion)).map(keyOf),
    changed: after.minions
      .filter((minion) => isMember(minion) || isMember(find(before, minion)))
      .filter((minion) => !isDeepStrictEqual(viewOf(before, find(before, minion)), viewOf(after, minion)))
      .map(keyOf),
  };
}

/** Returns a function that fails if a step moved a secret or gave it a new reader without permission. */
export function createSecretWatch(): (before: State, after: State, rights: Rights) => void {
  /** The last known locations of each secret. */
  const lastSeen = new Map<string, Leaf[]>();
  return (before, after, { mayReveal, mayJoin }) => {
    const earlier = before.pillars.flatMap(leavesOf);
    const secrets = earlier.filter(({ tag }) => tag === '!sealed');
    for (const [mark, leaves] of Map.groupBy(secrets, ({ content }) => content)) lastSeen.set(mark, leaves);
    for (const leaf of after.pillars.flatMap(leavesOf)) {
      const known = leaf.tag === '!sealed' ? lastSeen.get(leaf.content) : earlier;
      // A secret that has not been seen before was created by this change.
      if (known === undefined) continue;
      if (known.some((one) => one.content === leaf.content && placeOf(one) === placeOf(leaf))) continue;
      for (const source of leaf.tag === '!sealed' ? known : resolve(leaf, after.pillars))
        assert.ok(mayReveal(source.pillar.name), `${placeOf(source)} has leaked to ${placeOf(leaf)}`);
    }
    for (const { master, id, collections } of after.minions) {
      const was = before.minions.find((one) => one.master === master && one.id === id)?.collections ?? [];
      assert.ok(mayJoin || collections.every((one) => was.includes(one)), `${master}/${id} is a new reader`);
    }
  };
}

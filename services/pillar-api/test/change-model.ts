// An independent model of what minions receive, where secrets end up and which merges fail. It shares no code with
// pillar-api or the merge.
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';

export type ChangeModelPillar = {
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
export type ChangeModelMinion = { master: string; id: string; collections: string[]; clock: number };

/** Pillar names are unique, so a minion's merge is simply all the pillars of its collections. */
export type ChangeModelState = { pillars: ChangeModelPillar[]; minions: ChangeModelMinion[] };

export type RoleRights = { canReveal(name: string): boolean; canJoin: boolean };

/** A reference, or a secret identified by its field ID or pid. */
type Leaf = { pillar: ChangeModelPillar; path: string; tag: string; content: string };

function listLeaves(pillar: ChangeModelPillar): Leaf[] {
  if (pillar.outline === undefined)
    return pillar.is_secret ? [{ pillar, path: '', tag: '!sealed', content: pillar.pid }] : [];
  const visit = (value: unknown, path: string): Leaf[] =>
    Object.entries(typeof value === 'object' && value !== null ? value : {}).flatMap(([key, member]) =>
      key.startsWith('!') ? { pillar, path, tag: key, content: member } : visit(member, `${path}:${key}`),
    );
  return visit(pillar.outline, '');
}

function describeLocation({ pillar, path }: Leaf): string {
  return `${pillar.name}${path} in ${pillar.tgt_id}`;
}

const SECRET_PREFIX = '\0secret ';
/** The placeholder for the value of a broken reference. */
const MISSING = '\0missing';

/** Returns the pillar that a reference points to and the path within it, or undefined if there is no such value. */
function findTarget(reference: string, pillars: readonly ChangeModelPillar[]) {
  const [name, key] = reference.split(':');
  const pillar = pillars.find((candidate) => candidate.name === name);
  const exists = key === undefined || Object.hasOwn(Object(pillar?.outline ?? pillar?.value), key);
  return pillar !== undefined && exists ? { pillar, key } : undefined;
}

/** Returns the secrets that a leaf resolves to within these pillars. */
function resolve(leaf: Leaf, pillars: readonly ChangeModelPillar[], trail: readonly string[] = []): Leaf[] {
  if (leaf.tag === '!sealed') return [leaf];
  const target = trail.includes(leaf.content) ? undefined : findTarget(leaf.content, pillars);
  return (target === undefined ? [] : listLeaves(target.pillar))
    .filter(({ path }) => target?.key === undefined || path === `:${target.key}`)
    .flatMap((targetLeaf) => resolve(targetLeaf, pillars, [...trail, leaf.content]));
}

/** Returns a minion's merged pillar, with each secret replaced by its identifier. */
function merge(
  { pillars }: ChangeModelState,
  minion: ChangeModelMinion | undefined,
): Record<string, unknown> {
  const minionPillars = pillars.filter(({ tgt_id }) => minion?.collections.includes(tgt_id));
  const getContent = ({ outline, is_secret, pid, value, ciphertext = '' }: ChangeModelPillar) =>
    outline ?? (is_secret ? SECRET_PREFIX + pid + ciphertext : value);
  const resolveValue = (value: unknown, trail: readonly string[]): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map((item) => resolveValue(item, trail));
    if ('!sealed' in value) return SECRET_PREFIX + value['!sealed'];
    if (!('!secret-ref' in value))
      return Object.fromEntries(
        Object.entries(value).map(([key, member]) => [key, resolveValue(member, trail)]),
      );
    const reference = String(value['!secret-ref']);
    const target = trail.includes(reference) ? undefined : findTarget(reference, minionPillars);
    if (target === undefined) return MISSING;
    const content = getContent(target.pillar);
    const resolved = resolveValue(target.key === undefined ? content : Object(content)[target.key], [
      ...trail,
      reference,
    ]);
    return isBroken(resolved) ? MISSING : resolved;
  };
  return Object.fromEntries(
    minionPillars.map((pillar) => [pillar.name, resolveValue(getContent(pillar), [])]),
  );
}

function isBroken(value: unknown): boolean {
  return typeof value === 'object' && value !== null
    ? Object.values(value).some(isBroken)
    : value === MISSING;
}

export const getMinionKey = ({ master, id }: ChangeModelMinion) => `${master}/${id}`;

/**
 * Returns each minion's merged pillar before and after a change. A moved minion keeps its earlier key, and deleted
 * minions are omitted.
 */
function mergeAll(before: ChangeModelState, after: ChangeModelState) {
  const removedMinion = before.minions.find(
    (candidate) => !after.minions.map(getMinionKey).includes(getMinionKey(candidate)),
  );
  return after.minions.map((minion) => {
    const previousMinion =
      before.minions.find((candidate) => getMinionKey(candidate) === getMinionKey(minion)) ?? removedMinion;
    return {
      key: getMinionKey(previousMinion ?? minion),
      previous: merge(before, previousMinion),
      current: merge(after, minion),
    };
  });
}

/** Returns the minions whose merge worked before and fails now. */
export function findNewlyFailing(before: ChangeModelState, after: ChangeModelState): string[] {
  return mergeAll(before, after).flatMap(({ key, previous, current }) =>
    isBroken(current) && !isBroken(previous) ? key : [],
  );
}

/** Returns each minion's changed paths and their new values, skipping minions whose merge fails before or after. */
export function diffMergedPillars(
  before: ChangeModelState,
  after: ChangeModelState,
  mask: string,
): Map<string, Record<string, unknown>> {
  const maskSecrets = (value: unknown) =>
    value &&
    JSON.parse(
      JSON.stringify(value, (_, member) =>
        typeof member === 'string' && member.startsWith(SECRET_PREFIX) ? mask : member,
      ),
    );
  const getKind = (value: unknown) => (Array.isArray(value) ? 'list' : typeof value);
  const diff = (previous: unknown, current: unknown, path: readonly string[]): [string, unknown][] => {
    if (typeof current !== 'object' || getKind(previous) !== getKind(current))
      return previous === current ? [] : [[path.join(':'), maskSecrets(current)]];
    const keys = Object.keys({ ...(previous as object), ...current });
    return keys.flatMap((key) => diff(Object(previous)[key], Object(current)[key], [...path, key]));
  };
  const validMerges = mergeAll(before, after).filter(
    ({ previous, current }) => !isBroken([previous, current]),
  );
  return new Map(
    validMerges.map(({ key, previous, current }) => [key, Object.fromEntries(diff(previous, current, []))]),
  );
}

/** Returns the members of a collection that a change removes, and those whose pillar or memberships it changes. */
export function findTouchedMinions(before: ChangeModelState, after: ChangeModelState, collection: string) {
  const isMember = (minion?: ChangeModelMinion) => minion?.collections.includes(collection) ?? false;
  const find = ({ minions }: ChangeModelState, minion: ChangeModelMinion) =>
    minions.find((candidate) => getMinionKey(candidate) === getMinionKey(minion));
  const getMinionView = (state: ChangeModelState, minion?: ChangeModelMinion) => [
    minion?.collections,
    merge(state, minion),
  ];
  return {
    removed: before.minions.filter((minion) => isMember(minion) && !find(after, minion)).map(getMinionKey),
    changed: after.minions
      .filter((minion) => isMember(minion) || isMember(find(before, minion)))
      .filter(
        (minion) =>
          !isDeepStrictEqual(getMinionView(before, find(before, minion)), getMinionView(after, minion)),
      )
      .map(getMinionKey),
  };
}

/** Returns a function that fails if a step moved a secret or gave it a new reader without permission. */
export function createSecretLeakCheck(): (
  before: ChangeModelState,
  after: ChangeModelState,
  rights: RoleRights,
) => void {
  /** The last known locations of each secret. */
  const lastSeen = new Map<string, Leaf[]>();
  return (before, after, { canReveal, canJoin }) => {
    const previousLeaves = before.pillars.flatMap(listLeaves);
    const secrets = previousLeaves.filter(({ tag }) => tag === '!sealed');
    for (const [secretId, leaves] of Map.groupBy(secrets, ({ content }) => content))
      lastSeen.set(secretId, leaves);
    for (const leaf of after.pillars.flatMap(listLeaves)) {
      const knownLeaves = leaf.tag === '!sealed' ? lastSeen.get(leaf.content) : previousLeaves;
      // A secret that has not been seen before was created by this change.
      if (knownLeaves === undefined) continue;
      if (
        knownLeaves.some(
          (candidate) =>
            candidate.content === leaf.content && describeLocation(candidate) === describeLocation(leaf),
        )
      )
        continue;
      for (const source of leaf.tag === '!sealed' ? knownLeaves : resolve(leaf, after.pillars))
        assert.ok(
          canReveal(source.pillar.name),
          `${describeLocation(source)} has leaked to ${describeLocation(leaf)}`,
        );
    }
    for (const { master, id, collections } of after.minions) {
      const previousCollections =
        before.minions.find((candidate) => candidate.master === master && candidate.id === id)?.collections ??
        [];
      assert.ok(
        canJoin || collections.every((collection) => previousCollections.includes(collection)),
        `${master}/${id} is a new reader`,
      );
    }
  };
}

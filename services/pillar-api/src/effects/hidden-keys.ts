// Finds the keys that minions don't get because one mapping replaces another instead of merging with it.
import { MERGE_OPTIONS, type MergeWarning, quantity, readMergeOptions } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { strategyOf } from '@colonnade/merge';
import { entriesOf, isMapping, type Value, type ValueObject } from '@colonnade/value';
import { findField, markersIn, showPath, tagOf } from '@colonnade/value/outline';
import type { Scope } from './merging.ts';
import { contentOf, placeOf } from './pillar-content.ts';
import type { EstateChange } from './read-change.ts';

/** A written mapping. `before` is undefined unless the same place had a mapping. */
type Written = { before: ValueObject | undefined; hasNewRemoval: boolean };
/** The parts of one pillar that overriding mappings hide. `cause` is the first written pillar involved. */
type Hiding = { cause: PillarRecord; winners: Set<PillarRecord>; keys: Set<string>; hasRemoval: boolean };

const KEYS_NAMED = 5;

export function createHiddenKeys(change: EstateChange) {
  const written = findWrittenMappings(change);
  const names = new Set([...written.keys()].map(({ name }) => name));
  const hidings = new Map<PillarRecord, Hiding>();
  const seen = new WeakSet<readonly Scope[]>();

  function examine(name: string, scopes: readonly Scope[]): void {
    const layers = scopes.flatMap((scope) => scope.get(name) ?? []);
    const winner = layers.pop();
    if (winner === undefined || layers.length === 0 || !isUndecided(name, scopes)) return;
    const above = written.get(winner);
    const isNewAbove = above !== undefined && (above.before === undefined || above.hasNewRemoval);
    for (const layer of isNewAbove ? layers.slice(-1) : layers.filter((one) => written.has(one))) {
      const known = isNewAbove ? undefined : written.get(layer)?.before;
      const paths = findMissing(contentOf(layer), contentOf(winner)).filter(
        (path) => findField(known ?? null, path) === undefined,
      );
      if (paths.length === 0) continue;
      const cause = isNewAbove ? winner : layer;
      const hiding = hidings.get(layer) ?? { cause, winners: new Set(), keys: new Set(), hasRemoval: false };
      hidings.set(layer, hiding);
      hiding.winners.add(winner);
      hiding.hasRemoval ||= above?.hasNewRemoval === true;
      for (const path of paths) hiding.keys.add(showPath(path, name));
    }
  }

  return {
    /** @param shared the scopes of one minion after the change, without its own */
    add(shared: readonly Scope[], own: Scope | undefined): void {
      if (names.size === 0) return;
      // The shared scopes are examined once, even if this minion overrides them, because a new member would not.
      if (!seen.has(shared))
        for (const name of names.intersection(new Set(shared.flatMap((scope) => [...scope.keys()]))))
          examine(name, shared);
      seen.add(shared);
      for (const name of own?.keys() ?? []) if (own && names.has(name)) examine(name, [...shared, own]);
    },
    /** @param losers written pillars that have no effect at all, and get a warning of their own */
    result(losers: ReadonlySet<PillarRecord>): MergeWarning[] {
      return [...hidings]
        .filter(([, { cause }]) => !losers.has(cause))
        .map(([layer, hiding]) => ({
          pillarenv: hiding.cause.pillarenv,
          name: layer.name,
          detail: describeHiding(layer, hiding),
        }));
    },
  };
}

function findWrittenMappings({ pillars: { removed, added }, fleets }: EstateChange) {
  // A pillar stays in its place when its minion or its collection is renamed.
  const keyOf = ({ tgtType, pillarenv, name, pid }: PillarRecord) =>
    `${tgtType === 'minion' ? pid : pillarenv} ${name}`;
  const former = new Map(removed.map((pillar) => [keyOf(pillar), pillar]));
  const orphans = new Map(
    removed
      .filter(({ tgtType, tgtId }) => tgtType === 'collection' && !fleets[1].collections.has(tgtId))
      .map((pillar) => [pillar.name, pillar]),
  );
  const written = new Map<PillarRecord, Written>();
  for (const pillar of added) {
    const content = contentOf(pillar);
    if (!hasKeys(content) || pillar.name === MERGE_OPTIONS) continue;
    const isRenamed = pillar.tgtType === 'collection' && !fleets[0].collections.has(pillar.tgtId);
    const stored = former.get(keyOf(pillar)) ?? (isRenamed ? orphans.get(pillar.name) : undefined);
    const old = stored && contentOf(stored);
    const before = hasKeys(old) ? old : undefined;
    const hasNewRemoval = pillar.isSecret && !removalsIn(content).isSubsetOf(removalsIn(before));
    written.set(pillar, { before, hasNewRemoval });
  }
  return written;
}

/** Whether a name could be deep-merged, and no merge option says whether it should be. */
function isUndecided(name: string, scopes: readonly Scope[]): boolean {
  const options = scopes.flatMap((scope) => scope.get(MERGE_OPTIONS)?.value ?? []);
  return strategyOf(name, 'deep') === 'deep' && readMergeOptions(options)(name) === undefined;
}

/** Returns the paths that only a deep merge would keep. A null only sets the order of keys, so it is no loss. */
function findMissing(below: Value | undefined, above: Value | undefined): string[][] {
  if (!hasKeys(below) || !hasKeys(above)) return [];
  return entriesOf(below).flatMap(([key, value]) => {
    if (Object.hasOwn(above, key)) return findMissing(value, above[key]).map((path) => [key, ...path]);
    return value === null || tagOf(value) === '!remove' ? [] : [[key]];
  });
}

/** An empty mapping doesn't count, because it is written to clear what is inherited. */
function hasKeys(value: Value | undefined): value is ValueObject {
  return isMapping(value) && tagOf(value) === undefined && Object.keys(value).length > 0;
}

function removalsIn(content: Value = null): Set<string> {
  return new Set(markersIn(content).flatMap(({ tag, path }) => (tag === '!remove' ? showPath(path) : [])));
}

function describeHiding(layer: PillarRecord, { winners, keys, hasRemoval }: Hiding): string {
  const [first] = winners;
  const others = winners.size === 1 ? '' : ` (and in ${quantity(winners.size - 1, 'other scope')})`;
  const more = keys.size > KEYS_NAMED ? ` and ${keys.size - KEYS_NAMED} more` : '';
  const named = `${[...keys].slice(0, KEYS_NAMED).join(', ')}${more}`;
  const mapping = `the mapping${hasRemoval ? ' with !remove' : ''} in ${placeOf(first as PillarRecord)}${others}`;
  const name = showPath([], layer.name);
  return `${name} is not deep-merged, so ${mapping} ${hasRemoval ? 'also drops' : 'hides'} ${named} from ${placeOf(layer)}. To merge them, add "${name}: deep" to ${MERGE_OPTIONS}`;
}

// Finds the keys that minions don't get because one mapping replaces another instead of merging with it.
import {
  createMergeStrategyLookup,
  formatQuantity,
  formatShortList,
  MERGE_OPTIONS_PILLAR,
  type MergeWarning,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { resolveMergeStrategy } from '@colonnade/merge';
import { isMapping, orderedEntries, type Value, type ValueObject } from '@colonnade/value';
import { describeFieldPath, findField, getMarkerTag, listMarkers } from '@colonnade/value/outline';
import type { EstateDiff } from './estate-diff.ts';
import type { ScopePillars } from './merging.ts';
import { describePillarScope, getPillarAsOutline } from './pillar-content.ts';

/** A written mapping. `before` is undefined unless the same place had a mapping. */
type WrittenMapping = { before: ValueObject | undefined; hasNewRemoval: boolean };
/** The parts of one pillar that overriding mappings hide. `cause` is the first written pillar involved. */
type HiddenKeys = { cause: PillarRecord; winners: Set<PillarRecord>; keys: Set<string>; hasRemoval: boolean };

const MAX_LISTED_KEYS = 5;

export function createShadowedKeyFinder(change: EstateDiff, canMention: (layer: PillarRecord) => boolean) {
  const written = findWrittenMappings(change);
  const names = new Set([...written.keys()].map(({ name }) => name));
  const hiddenByLayer = new Map<PillarRecord, HiddenKeys>();
  const seen = new WeakSet<readonly ScopePillars[]>();

  function examine(name: string, scopes: readonly ScopePillars[]): void {
    const allLayers = scopes.flatMap((scope) => scope.get(name) ?? []);
    const winner = allLayers.pop();
    const layers = allLayers.filter(canMention);
    if (winner === undefined || !canMention(winner) || layers.length === 0 || !isUndecided(name, scopes))
      return;
    const writtenWinner = written.get(winner);
    const isNewWinner =
      writtenWinner !== undefined && (writtenWinner.before === undefined || writtenWinner.hasNewRemoval);
    for (const layer of isNewWinner
      ? layers.slice(-1)
      : layers.filter((candidate) => written.has(candidate))) {
      const previousMapping = isNewWinner ? undefined : written.get(layer)?.before;
      const paths = findMissing(getPillarAsOutline(layer), getPillarAsOutline(winner)).filter(
        (path) => findField(previousMapping ?? null, path) === undefined,
      );
      if (paths.length === 0) continue;
      const cause = isNewWinner ? winner : layer;
      const hidden = hiddenByLayer.get(layer) ?? {
        cause,
        winners: new Set(),
        keys: new Set(),
        hasRemoval: false,
      };
      hiddenByLayer.set(layer, hidden);
      hidden.winners.add(winner);
      hidden.hasRemoval ||= writtenWinner?.hasNewRemoval === true;
      for (const path of paths) hidden.keys.add(describeFieldPath(path, name));
    }
  }

  return {
    /** @param shared the scopes of one minion after the change, without its own */
    add(shared: readonly ScopePillars[], ownScope: ScopePillars | undefined): void {
      if (names.size === 0) return;
      // The shared scopes are examined once, even if this minion overrides them, because a new member would not.
      if (!seen.has(shared))
        for (const name of names.intersection(new Set(shared.flatMap((scope) => [...scope.keys()]))))
          examine(name, shared);
      seen.add(shared);
      for (const name of ownScope?.keys() ?? [])
        if (ownScope && names.has(name)) examine(name, [...shared, ownScope]);
    },
    /** @param losers written pillars that have no effect at all, and get a warning of their own */
    result(losers: ReadonlySet<PillarRecord>): MergeWarning[] {
      return [...hiddenByLayer]
        .filter(([, { cause }]) => !losers.has(cause))
        .map(([layer, hidden]) => ({
          pillarenv: hidden.cause.pillarenv,
          name: layer.name,
          detail: describeHiddenKeys(layer, hidden),
        }));
    },
  };
}

function findWrittenMappings({ pillars: { removed, added }, fleets }: EstateDiff) {
  // A pillar stays in its place when its minion or its collection is renamed.
  const getPillarKey = ({ tgtType, pillarenv, name, pid }: PillarRecord) =>
    `${tgtType === 'minion' ? pid : pillarenv} ${name}`;
  const previousByKey = new Map(removed.map((pillar) => [getPillarKey(pillar), pillar]));
  const orphans = new Map(
    removed
      .filter(({ tgtType, tgtId }) => tgtType === 'collection' && !fleets[1].collections.has(tgtId))
      .map((pillar) => [pillar.name, pillar]),
  );
  const written = new Map<PillarRecord, WrittenMapping>();
  for (const pillar of added) {
    const content = getPillarAsOutline(pillar);
    if (!hasKeys(content) || pillar.name === MERGE_OPTIONS_PILLAR) continue;
    const isRenamed = pillar.tgtType === 'collection' && !fleets[0].collections.has(pillar.tgtId);
    const stored =
      previousByKey.get(getPillarKey(pillar)) ?? (isRenamed ? orphans.get(pillar.name) : undefined);
    const previousContent = stored && getPillarAsOutline(stored);
    const before = hasKeys(previousContent) ? previousContent : undefined;
    const hasNewRemoval = pillar.isSecret && !collectRemovals(content).isSubsetOf(collectRemovals(before));
    written.set(pillar, { before, hasNewRemoval });
  }
  return written;
}

/** Whether a name could be deep-merged, and no merge option says whether it should be. */
function isUndecided(name: string, scopes: readonly ScopePillars[]): boolean {
  const options = scopes.flatMap((scope) => scope.get(MERGE_OPTIONS_PILLAR)?.value ?? []);
  return (
    resolveMergeStrategy(name, 'deep') === 'deep' && createMergeStrategyLookup(options)(name) === undefined
  );
}

/** Returns the paths that only a deep merge would keep. A null only sets the order of keys, so it is no loss. */
function findMissing(below: Value | undefined, above: Value | undefined): string[][] {
  if (!hasKeys(below) || !hasKeys(above)) return [];
  return orderedEntries(below).flatMap(([key, value]) => {
    if (Object.hasOwn(above, key)) return findMissing(value, above[key]).map((path) => [key, ...path]);
    return value === null || getMarkerTag(value) === '!remove' ? [] : [[key]];
  });
}

/** An empty mapping doesn't count, because it is written to clear what is inherited. */
function hasKeys(value: Value | undefined): value is ValueObject {
  return isMapping(value) && getMarkerTag(value) === undefined && Object.keys(value).length > 0;
}

function collectRemovals(content: Value = null): Set<string> {
  return new Set(
    listMarkers(content).flatMap(({ tag, path }) => (tag === '!remove' ? describeFieldPath(path) : [])),
  );
}

function describeHiddenKeys(layer: PillarRecord, { winners, keys, hasRemoval }: HiddenKeys): string {
  const [first] = winners;
  const others = winners.size === 1 ? '' : ` (and in ${formatQuantity(winners.size - 1, 'other scope')})`;
  const keyList = formatShortList([...keys], MAX_LISTED_KEYS);
  const mapping = `the mapping${hasRemoval ? ' with !remove' : ''} in ${describePillarScope(first as PillarRecord)}${others}`;
  const name = describeFieldPath([], layer.name);
  return `${name} is not deep-merged, so ${mapping} ${hasRemoval ? 'also drops' : 'hides'} ${keyList} from ${describePillarScope(layer)}. To merge them, add "${name}: deep" to ${MERGE_OPTIONS_PILLAR}`;
}

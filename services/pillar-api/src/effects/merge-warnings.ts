// Finds results of a change that are easy to miss: a new value that loses, a reference or mapping that hides
// another mapping, and a certificate that lasts too long.
import {
  formatQuantity,
  getCertificateLifetimeWarnings,
  getMergeOptionsWarnings,
  LOOKUP_COLLECTION_SUFFIX,
  MERGE_OPTIONS_PILLAR,
  type MergeWarning,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { traceMerge } from '@colonnade/merge';
import { isMapping, orderedEntries, type Value } from '@colonnade/value';
import { findDifferences } from '@colonnade/value/diff';
import { describeFieldPath, findField, getMarkerTag, isMarker, listMarkers } from '@colonnade/value/outline';
import type { EstateDiff } from './estate-diff.ts';
import { findLayers, type ScopePillars } from './merging.ts';
import { describePillarScope, getPillarAsOutline } from './pillar-content.ts';
import { createShadowedKeyFinder } from './shadowed-keys.ts';

/** A written pillar that may deserve a warning. */
type WarningCandidate = {
  /** Whether its new values have lost for every minion so far. */
  isLosing: boolean;
  /** The paths of its new values. */
  writtenPaths: string[][];
  hasRule: boolean;
  /** The paths of its new references that have not replaced a mapping so far. */
  references: string[][];
  minions: number;
  winners: Set<PillarRecord>;
  details: string[];
};

const MAX_WARNINGS = 100;

/**
 * @param isSample only some minions are added, which can't show that a value loses for all of them
 * @param isUnreadable matches the scopes that no warning may mention
 */
export function createMergeWarningFinder(
  change: EstateDiff,
  checksAllPillars = false,
  isSample = false,
  isUnreadable: (scope: string) => boolean = () => false,
) {
  const canMention = ({ pillarenv }: PillarRecord) => !isUnreadable(pillarenv);
  const { pillars, fleets } = change;
  const { removed, added } = pillars;
  const hiddenKeys = createShadowedKeyFinder(change, canMention);
  const previousByPid = new Map(removed.map((pillar) => [pillar.pid, pillar]));
  const candidates = new Map<PillarRecord, WarningCandidate>();
  for (const pillar of added.filter(({ name }) => name !== MERGE_OPTIONS_PILLAR)) {
    const before = previousByPid.get(pillar.pid);
    const previousReferences = new Set(
      before && listReferencePaths(before).map((path) => describeFieldPath(path)),
    );
    const references = listReferencePaths(pillar).filter(
      (path) => !previousReferences.has(describeFieldPath(path)),
    );
    const hasRule = pillar.tgtType === 'collection' && Boolean(fleets[1].collections.get(pillar.tgtId)?.rule);
    const writtenPaths =
      checksAllPillars || (before === undefined && hasRule) ? findWrittenPaths(pillar, before) : [];
    const isLosing = !isSample && writtenPaths.length > 0 && !isPlaceholder(getPillarAsOutline(pillar));
    // After a single write, the CLI warns of long certificates itself, so that scripts and scoped roles are told too.
    const details =
      pillar.isSecret && !checksAllPillars
        ? getCertificateLifetimeWarnings(
            pillar.name,
            before && getPillarAsOutline(before),
            getPillarAsOutline(pillar),
          )
        : [];
    if (isLosing || references.length + details.length > 0)
      candidates.set(pillar, {
        isLosing,
        writtenPaths,
        hasRule,
        winners: new Set(),
        references,
        minions: 0,
        details,
      });
  }
  const byScopes = new WeakMap<readonly ScopePillars[], PillarRecord[]>();
  const findCandidates = (scopes: readonly ScopePillars[]) =>
    scopes.flatMap((scope) => [...scope.values()].filter((pillar) => candidates.has(pillar)));

  return {
    /** @param shared the scopes of one minion after the change, without its own */
    add(shared: readonly ScopePillars[], ownScope: ScopePillars | undefined): void {
      hiddenKeys.add(shared, ownScope);
      if (candidates.size === 0) return;
      const isFirst = !byScopes.has(shared);
      const sharedCandidates = byScopes.get(shared) ?? findCandidates(shared);
      // Minions with the same scopes get the same result, so cache it, unless this one has its own pillars.
      if (ownScope === undefined) byScopes.set(shared, sharedCandidates);
      for (const pillar of ownScope === undefined
        ? sharedCandidates
        : [...sharedCandidates, ...findCandidates([ownScope])]) {
        const candidate = candidates.get(pillar) as WarningCandidate;
        candidate.minions += 1;
        if (isFirst || ownScope?.has(pillar.name) || ownScope?.has(MERGE_OPTIONS_PILLAR))
          examine(pillar, candidate, ownScope === undefined ? shared : [...shared, ownScope], canMention);
      }
    },
    /** @param isPartial some minions were left out, and a value that loses for the others may win for them */
    result(isPartial = false): MergeWarning[] {
      if (isPartial) for (const candidate of candidates.values()) candidate.isLosing = false;
      const warnings = [...candidates].flatMap(([pillar, candidate]) =>
        [...describeLoss(pillar, candidate), ...candidate.details].map((detail) => ({
          pillarenv: pillar.pillarenv,
          name: pillar.name,
          detail,
        })),
      );
      const losers = [...candidates].flatMap(([pillar, candidate]) =>
        describeLoss(pillar, candidate).length > 0 ? pillar : [],
      );
      warnings.push(...hiddenKeys.result(new Set(losers)).slice(0, MAX_WARNINGS));
      // Plans and imports find this one while they read their records.
      for (const { pillarenv, name, value } of checksAllPillars ? added : [])
        warnings.push(
          ...getMergeOptionsWarnings({ name, value }).map((detail) => ({ pillarenv, name, detail })),
        );
      return warnings.slice(0, MAX_WARNINGS);
    },
  };
}

function examine(
  pillar: PillarRecord,
  candidate: WarningCandidate,
  scopes: readonly ScopePillars[],
  canMention: (layer: PillarRecord) => boolean,
): void {
  if (!candidate.isLosing && candidate.references.length === 0) return;
  const { layers = [], strategy = 'whole' } = findLayers(scopes, pillar.name) ?? {};
  if (candidate.isLosing) {
    const contents = layers.map((origin) => ({ origin, value: getPillarAsOutline(origin) }));
    const traced = traceMerge(contents, strategy, (mapping) => getMarkerTag(mapping) !== undefined);
    const origins = traced.filter(({ path }) =>
      candidate.writtenPaths.some((writtenPath) => overlaps(writtenPath, path)),
    );
    const isTop = layers.length === 0 || layers.at(-1) === pillar;
    candidate.isLosing = !isTop && origins.length > 0 && !origins.some(({ from }) => from.includes(pillar));
    candidate.isLosing &&= origins.every(({ from }) => from.every(canMention));
    for (const { from } of origins) candidate.winners.add(from.at(-1) as PillarRecord);
  }
  const lowerLayers = layers.slice(0, Math.max(0, layers.indexOf(pillar))).filter(canMention);
  candidate.references = candidate.references.filter((path) => {
    const replaced = lowerLayers.findLast(
      (layer) => findField(getPillarAsOutline(layer) ?? null, path) !== undefined,
    );
    const value = replaced && findField(getPillarAsOutline(replaced) ?? null, path)?.value;
    if (replaced === undefined || !isMapping(value) || getMarkerTag(value) !== undefined) return true;
    candidate.details.push(
      `the reference at ${describeFieldPath(path, pillar.name)} in ${describePillarScope(pillar)} replaces the whole mapping from ${describePillarScope(replaced)} instead of merging with it. To keep that mapping, refer to single fields`,
    );
    return false;
  });
}

function describeLoss(
  pillar: PillarRecord,
  { isLosing, writtenPaths, hasRule, minions, winners }: WarningCandidate,
): string[] {
  const [winner] = winners;
  if (!isLosing || winner === undefined) return [];
  const advice =
    hasRule && winner.tgtType === 'collection' && !pillar.tgtId.endsWith(LOOKUP_COLLECTION_SUFFIX)
      ? '. Rule-based collections apply in ID order. To make this collection win, add the minions to it by name'
      : '';
  const [path = [], other] = writtenPaths;
  const subject = other === undefined ? describeFieldPath(path, pillar.name) : `the change to ${pillar.name}`;
  const reason =
    winners.size === 1
      ? `${describePillarScope(winner)} wins`
      : `${describePillarScope(winner)} and other scopes win`;
  return [
    `${subject} in ${describePillarScope(pillar)} has no effect on its ${formatQuantity(minions, 'minion')}, because ${reason}${advice}`,
  ];
}

/** Returns the paths at which a pillar has new values. A pillar that is new in its place is new as a whole. */
function findWrittenPaths(pillar: PillarRecord, before: PillarRecord | undefined): string[][] {
  const isSamePlace = before?.pillarenv === pillar.pillarenv && before.name === pillar.name;
  const previous = isSamePlace ? getPillarAsOutline(before) : undefined;
  const current = getPillarAsOutline(pillar);
  if (previous === undefined || current === undefined) return [[]];
  const differences = [...findDifferences(previous, current, isMarker)];
  // A removal can take effect even though the pillar no longer supplies anything at that path.
  if (differences.some(({ after }) => after === undefined)) return [];
  return differences.map(({ steps }) => steps.map(String));
}

function overlaps(path: readonly string[], other: readonly string[]): boolean {
  return path.every((key, i) => i >= other.length || key === other[i]);
}

function listReferencePaths(pillar: PillarRecord): string[][] {
  return listMarkers((pillar.isSecret ? getPillarAsOutline(pillar) : null) ?? null)
    .filter(({ tag }) => tag === '!ref' || tag === '!secret-ref')
    .map(({ path }) => path.map(String));
}

/** A pillar that holds only nulls is meant to lose, because it only sets the order of keys. */
function isPlaceholder(value: Value | undefined): boolean {
  return (
    value === null || (isMapping(value) && orderedEntries(value).every(([, item]) => isPlaceholder(item)))
  );
}

// Finds results of a change that are easy to miss: a new value that loses, a reference or mapping that hides
// another mapping, and a certificate that lasts too long.
import {
  MERGE_OPTIONS,
  type MergeWarning,
  quantity,
  warnAboutMergeOptions,
  warnOfLongCertificates,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { traceMerge } from '@colonnade/merge';
import { entriesOf, isMapping, type Value } from '@colonnade/value';
import { findDifferences } from '@colonnade/value/diff';
import { findField, isMarker, markersIn, showPath, tagOf } from '@colonnade/value/outline';
import { createHiddenKeys } from './hidden-keys.ts';
import { layersOf, type Scope } from './merging.ts';
import { contentOf, placeOf } from './pillar-content.ts';
import type { EstateChange } from './read-change.ts';

/** A written pillar that may deserve a warning. */
type Suspect = {
  /** Whether its new values have lost for every minion so far. */
  mayLose: boolean;
  /** The paths of its new values. */
  written: string[][];
  hasRule: boolean;
  /** The paths of its new references that have not replaced a mapping so far. */
  references: string[][];
  minions: number;
  winners: Set<PillarRecord>;
  details: string[];
};

const MOST_WARNINGS = 100;

/** @param isSample only some minions are added, which can't show that a value loses for all of them */
export function createSurprises(change: EstateChange, suspectsAll = false, isSample = false) {
  const { pillars, fleets } = change;
  const { removed, added } = pillars;
  const hiddenKeys = createHiddenKeys(change);
  const former = new Map(removed.map((pillar) => [pillar.pid, pillar]));
  const suspects = new Map<PillarRecord, Suspect>();
  for (const pillar of added.filter(({ name }) => name !== MERGE_OPTIONS)) {
    const before = former.get(pillar.pid);
    const known = new Set(before && referencesIn(before).map((path) => showPath(path)));
    const references = referencesIn(pillar).filter((path) => !known.has(showPath(path)));
    const hasRule = pillar.tgtType === 'collection' && Boolean(fleets[1].collections.get(pillar.tgtId)?.rule);
    const written = suspectsAll || (before === undefined && hasRule) ? findWritten(pillar, before) : [];
    const mayLose = !isSample && written.length > 0 && !isPlaceholder(contentOf(pillar));
    // After a single write, the CLI warns of long certificates itself, so that scripts and scoped roles are told too.
    const details =
      pillar.isSecret && !suspectsAll
        ? warnOfLongCertificates(pillar.name, before && contentOf(before), contentOf(pillar))
        : [];
    if (mayLose || references.length + details.length > 0)
      suspects.set(pillar, {
        mayLose,
        written,
        hasRule,
        winners: new Set(),
        references,
        minions: 0,
        details,
      });
  }
  const byScopes = new WeakMap<readonly Scope[], PillarRecord[]>();
  const suspectsIn = (scopes: readonly Scope[]) =>
    scopes.flatMap((scope) => [...scope.values()].filter((pillar) => suspects.has(pillar)));

  return {
    /** @param shared the scopes of one minion after the change, without its own */
    add(shared: readonly Scope[], own: Scope | undefined): void {
      hiddenKeys.add(shared, own);
      if (suspects.size === 0) return;
      const isFirst = !byScopes.has(shared);
      const ofShared = byScopes.get(shared) ?? suspectsIn(shared);
      // Minions with the same scopes get the same result, so cache it, unless this one has its own pillars.
      if (own === undefined) byScopes.set(shared, ofShared);
      for (const pillar of own === undefined ? ofShared : [...ofShared, ...suspectsIn([own])]) {
        const suspect = suspects.get(pillar) as Suspect;
        suspect.minions += 1;
        if (isFirst || own?.has(pillar.name) || own?.has(MERGE_OPTIONS))
          examine(pillar, suspect, own === undefined ? shared : [...shared, own]);
      }
    },
    result(): MergeWarning[] {
      const warnings = [...suspects].flatMap(([pillar, suspect]) =>
        [...describeLoss(pillar, suspect), ...suspect.details].map((detail) => ({
          pillarenv: pillar.pillarenv,
          name: pillar.name,
          detail,
        })),
      );
      const losers = [...suspects].flatMap(([pillar, one]) =>
        describeLoss(pillar, one).length > 0 ? pillar : [],
      );
      warnings.push(...hiddenKeys.result(new Set(losers)).slice(0, MOST_WARNINGS));
      // Plans and imports find this one while they read their records.
      for (const { pillarenv, name, value } of suspectsAll ? added : [])
        warnings.push(
          ...warnAboutMergeOptions({ name, value }).map((detail) => ({ pillarenv, name, detail })),
        );
      return warnings.slice(0, MOST_WARNINGS);
    },
  };
}

function examine(pillar: PillarRecord, suspect: Suspect, scopes: readonly Scope[]): void {
  if (!suspect.mayLose && suspect.references.length === 0) return;
  const { layers = [], strategy = 'whole' } = layersOf(scopes, pillar.name) ?? {};
  if (suspect.mayLose) {
    const contents = layers.map((origin) => ({ origin, value: contentOf(origin) }));
    const traced = traceMerge(contents, strategy, (mapping) => tagOf(mapping) !== undefined);
    const origins = traced.filter(({ path }) => suspect.written.some((one) => overlaps(one, path)));
    const isTop = layers.length === 0 || layers.at(-1) === pillar;
    suspect.mayLose = !isTop && origins.length > 0 && !origins.some(({ from }) => from.includes(pillar));
    for (const { from } of origins) suspect.winners.add(from.at(-1) as PillarRecord);
  }
  const below = layers.slice(0, Math.max(0, layers.indexOf(pillar)));
  suspect.references = suspect.references.filter((path) => {
    const replaced = below.findLast((layer) => findField(contentOf(layer) ?? null, path) !== undefined);
    const value = replaced && findField(contentOf(replaced) ?? null, path)?.value;
    if (replaced === undefined || !isMapping(value) || tagOf(value) !== undefined) return true;
    suspect.details.push(
      `the reference at ${showPath(path, pillar.name)} in ${placeOf(pillar)} replaces the whole mapping from ${placeOf(replaced)} instead of merging with it. To keep that mapping, refer to single fields`,
    );
    return false;
  });
}

function describeLoss(
  pillar: PillarRecord,
  { mayLose, written, hasRule, minions, winners }: Suspect,
): string[] {
  const [winner] = winners;
  if (!mayLose || winner === undefined) return [];
  const advice =
    hasRule && winner.tgtType === 'collection'
      ? '. Rule-based collections apply in ID order. To make this collection win, add the minions to it by name'
      : '';
  const [path = [], other] = written;
  const what = other === undefined ? showPath(path, pillar.name) : `the change to ${pillar.name}`;
  const who = winners.size === 1 ? `${placeOf(winner)} wins` : `${placeOf(winner)} and other scopes win`;
  return [
    `${what} in ${placeOf(pillar)} has no effect on its ${quantity(minions, 'minion')}, because ${who}${advice}`,
  ];
}

/** Returns the paths at which a pillar has new values. A pillar that is new in its place is new as a whole. */
function findWritten(pillar: PillarRecord, before: PillarRecord | undefined): string[][] {
  const isSamePlace = before?.pillarenv === pillar.pillarenv && before.name === pillar.name;
  const [old, fresh] = [isSamePlace ? contentOf(before) : undefined, contentOf(pillar)];
  if (old === undefined || fresh === undefined) return [[]];
  const differences = [...findDifferences(old, fresh, isMarker)];
  // A removal can take effect even though the pillar no longer supplies anything at that path.
  if (differences.some(({ after }) => after === undefined)) return [];
  return differences.map(({ steps }) => steps.map(String));
}

function overlaps(one: readonly string[], other: readonly string[]): boolean {
  return one.every((key, i) => i >= other.length || key === other[i]);
}

function referencesIn(pillar: PillarRecord): string[][] {
  return markersIn((pillar.isSecret ? contentOf(pillar) : null) ?? null)
    .filter(({ tag }) => tag === '!ref' || tag === '!secret-ref')
    .map(({ path }) => path.map(String));
}

/** A pillar that holds only nulls is meant to lose, because it only sets the order of keys. */
function isPlaceholder(value: Value | undefined): boolean {
  return value === null || (isMapping(value) && entriesOf(value).every(([, item]) => isPlaceholder(item)));
}

// A secret's location determines who can read it. An editor may therefore change a port, but not put a password in a
// banner.
import { ColonnadeError, isWholeSecret, parseDurationMs, pillarAad, readOutline } from '@colonnade/contracts';
import type { EstateStore, PillarDraft, PillarRecord } from '@colonnade/estate-store';
import { isMapping, stringifyCanonical, type Value } from '@colonnade/value';
import {
  describeFieldPath,
  type FoundMarker,
  findMemberKeyOrIndex,
  formatFieldPath,
  getGeneratedPillarName,
  getMarkerTag,
  getMember,
  getRecipe,
  isMarker,
  listMarkerReferences,
  listMarkers,
  listSealedFields,
  type PathStep,
  type PillarReference,
  stripGeneratedState,
} from '@colonnade/value/outline';
import type { Principal } from '../../auth/authenticate.ts';
import { catchForbiddenError, hasPermissionEverywhere, requirePermissionOn } from '../../auth/rights.ts';
import type { ReferenceCache } from '../../effects/reference-cache.ts';
import { findReachableNames, toSharedName } from '../../effects/reference-graph.ts';
import { iterateRows } from '../../estate/estate.ts';
import type { PillarRecordChange } from '../../estate/pipeline-types.ts';
import { createComparisonBudget, pairListItems } from './list-items.ts';
import type { SchemaAccessStore } from './schema-access.ts';
import type { TeamCaptureDeps } from './team-capture.ts';
import { createLinkFilter, listReferencePrefixes } from './team-references.ts';

export type SecretPlacementDeps = TeamCaptureDeps & {
  store: Pick<EstateStore, 'getVersion' | 'getVersionBefore' | 'listOutlines' | 'listMasters'> &
    SchemaAccessStore;
  references: ReferenceCache;
};

const HOUR_MS = 3_600_000;

/**
 * Requires `secret:reveal` for each secret whose scope, name, path or visibility changes. A deferred move needs it
 * from whoever applies it instead, so only what the change does beyond that move is checked.
 * @throws ColonnadeError `forbidden`
 */
export async function authorizeSecretPlacement(
  deps: SecretPlacementDeps,
  principal: Principal,
  { before, after, isRestored = false, deferred }: PillarRecordChange,
): Promise<void> {
  if (after === undefined || principal.access.estateWide.has('secret:reveal')) return;
  const move = deferred?.step === 'move' ? deferred : undefined;
  if (move !== undefined && move.carried === undefined) return;
  const carried = new Map(move?.carried);
  const last = before ?? (isRestored ? await deps.store.getVersion(after.pid) : undefined);
  const outline = readOutline(after.value);
  const isUnhidden = last !== undefined && readOutline(last.value)?.hidden === true && !outline?.hidden;
  if (isUnhidden) await requireReveal(principal, last, 'to unhide a pillar');
  const markers = listMarkers(outline?.value ?? null);
  const isMoved = move === undefined && last !== undefined && pillarAad(last) !== pillarAad(after);
  if (isMoved && isWholeSecret(after)) await requireReveal(principal, last, 'to move it');
  if (isMoved && markers.some(({ tag }) => tag === '!sealed' || tag === '!generate'))
    await requireReveal(principal, last, 'to move its secret fields');
  if (outline === undefined || (outline.generated && !isMoved)) return;

  const placedMarkers = markers.filter(({ path }) => !carried.has(formatFieldPath(path)));
  // The fields are compared as if the deferred move had already happened.
  const baseline = move && last ? { ...last, ...move.to } : last;
  if (!isMoved)
    await authorizeFieldMoves(deps, principal, { after, last: baseline, isRestored }, placedMarkers);
  const findEarlier = createMatcher(isMoved || isUnhidden ? undefined : before, after);
  const isNew = (field: FoundMarker) =>
    !isSameMarker(findEarlier(field), field) &&
    carried.get(formatFieldPath(field.path)) !== toMarkerKey(field.marker);
  for (const field of markers.filter(isNew)) {
    if (isSecretReference(field)) await authorizeReferenceTargets(deps, principal, after, field);
    // `authorizeFieldMoves` has already checked the original location of a restored recipe.
    else if (field.tag === '!generate' && (isMoved || !isRestored)) authorizeRecipe(principal, field);
  }
}

/**
 * Requires `secret:reveal` for each secret field that moves. A field needs no permission if the change supplies its
 * value, or if it returns to its last location.
 */
async function authorizeFieldMoves(
  { store }: SecretPlacementDeps,
  principal: Principal,
  { after, last, isRestored }: { after: PillarDraft; last: PillarDraft | undefined; isRestored: boolean },
  markers: readonly FoundMarker[],
): Promise<void> {
  // Only a restore can move a recipe's ID, and with it the minions' values, to another location.
  const collectIds = (value: Value = null) =>
    new Set([
      ...listSealedFields(value).map(({ id }) => id),
      ...(isRestored ? listGeneratedNames(value) : []),
    ]);
  let fields = markers.flatMap((field) => [...collectIds(field.marker)].map((id) => ({ ...field, id })));
  for (let version = last; version !== undefined && fields.length > 0;) {
    const versionIds = collectIds(getOutlineValue(version));
    const findEarlier = createMatcher(version, after);
    const isElsewhere = pillarAad(version) !== pillarAad(after);
    const moved = fields.filter(
      (field) => versionIds.has(field.id) && (isElsewhere || !collectIds(findEarlier(field)).has(field.id)),
    );
    if (moved[0] !== undefined) await requireReveal(principal, version, describeMove(moved[0]));
    for (const field of moved)
      if (isElsewhere && field.tag === '!generate') authorizeRecipe(principal, field);
    fields = fields.filter(({ id }) => !versionIds.has(id));
    version = isRestored
      ? await store.getVersionBefore(after.pid, (version as PillarRecord).tick)
      : undefined;
  }
}

function describeMove({ path }: FoundMarker): string {
  const advice = path.some((step) => typeof step === 'number')
    ? '. If the secret stays with its list item, change that item in a separate write'
    : '';
  return `to move a secret field to ${describeFieldPath(path)}${advice}`;
}

export function listGeneratedNames(outline: Value): string[] {
  return listMarkers(outline).flatMap(({ tag, marker }) =>
    tag === '!generate' ? (getGeneratedPillarName(marker) ?? []) : [],
  );
}

/** Returns a function that takes a marker in `after` and finds the value at the same location in `before`. */
function createMatcher(before: PillarDraft | undefined, after: PillarDraft) {
  return createPreviousFieldLookup(before && getOutlineValue(before), getOutlineValue(after));
}

export function createPreviousFieldLookup(earlier: Value | undefined, later: Value) {
  const pairings = new Map<Value, (number | undefined)[]>();
  const budget = createComparisonBudget();
  return ({ path }: Pick<FoundMarker, 'path'>): Value | undefined => {
    let previous = earlier;
    let current = later;
    for (const step of path) {
      if (Array.isArray(previous) && Array.isArray(current)) {
        if (!pairings.has(current)) pairings.set(current, pairListItems(previous, current, budget));
        previous = previous[pairings.get(current)?.[step as number] ?? -1];
      } else {
        const canDescend =
          typeof step === 'string' && previous !== undefined && isMapping(previous) && !isMarker(previous);
        previous =
          canDescend && Object.hasOwn(previous as object, step)
            ? getMember(previous as Value, step)
            : undefined;
      }
      current = getMember(current, step);
    }
    return previous;
  };
}

function getOutlineValue({ value }: Pick<PillarDraft, 'value'>): Value {
  return readOutline(value)?.value ?? null;
}

function isSameMarker(earlier: Value | undefined, { tag, marker }: FoundMarker): boolean {
  return getMarkerTag(earlier) === tag && toMarkerKey(earlier ?? null) === toMarkerKey(marker);
}

/** Identifies what a marker asks for, whatever value it has generated so far. */
export function toMarkerKey(marker: Value): string {
  return stringifyCanonical(stripGeneratedState(marker));
}

export function isSecretReference({ tag }: FoundMarker): boolean {
  return tag === '!secret-ref' || tag === '!secret-text';
}

/**
 * Requires `secret:reveal` for every secret that a secret reference can reach, through any chain and in any scope. A
 * team's secret-reader may refer to the names in the team's `secret_refs` instead.
 */
async function authorizeReferenceTargets(
  { store, references }: SecretPlacementDeps,
  principal: Principal,
  referrer: PillarDraft,
  secretReference: FoundMarker,
) {
  const prefixes = await listReferencePrefixes(principal, referrer);
  const isInSecretRefs = (name: string) => prefixes.some((prefix) => name.startsWith(prefix));
  const isDenied = (name: string) =>
    name !== 'colonnade' &&
    !hasPermissionEverywhere(principal, 'secret:reveal', name) &&
    !isInSecretRefs(name);
  // The targets of links that the caller can't read.
  const unnamedTargets = new Set<PillarReference>();
  const check = (target: PillarReference) => {
    const { name } = target;
    if (!isDenied(name)) return;
    const purpose = `to write the ${secretReference.tag}${secretReference.path.length === 0 ? '' : ` at ${describeFieldPath(secretReference.path)}`}`;
    const secret = unnamedTargets.has(target)
      ? 'a secret at the end of the chain'
      : describeFieldPath([], name);
    const advice =
      principal.access.teams.length === 0
        ? ''
        : `. A team's secret-reader can refer only to names that begin with one of the team's "secret_refs"`;
    throw createRevealForbiddenError(`for ${secret} in every scope, ${purpose}${advice}`);
  };
  const targets = listMarkerReferences(secretReference.marker);
  targets.forEach(check);
  const names = findReachableNames(
    [await references()],
    'targets',
    targets.map(({ name }) => name),
  );
  if (![...names].some(isDenied)) return;
  // The graph tracks only names and keeps stale edges, so check the stored outlines to see which chains really exist.
  const links: (FoundMarker & { name: string; isReadable: boolean })[] = [];
  const teamLinks = prefixes.length === 0 ? undefined : await createLinkFilter(store, principal);
  for await (const pillar of iterateRows((page) => store.listOutlines(page))) {
    const secretReferences = names.has(pillar.name)
      ? listMarkers(getOutlineValue(pillar)).filter(isSecretReference)
      : [];
    if (secretReferences.length === 0) continue;
    if (isInSecretRefs(pillar.name) && !(await teamLinks?.canMeet(pillar))) continue;
    const isReadable = teamLinks?.canRead(pillar) ?? true;
    links.push(...secretReferences.map((field) => ({ ...field, name: pillar.name, isReadable })));
  }
  const unfollowed = new Set(links);
  for (const target of targets) {
    check(target);
    for (const link of unfollowed) {
      // A lookup follows a reference to its own environment's value.
      if (toSharedName(link.name) !== toSharedName(target.name) || !overlaps(link.path, target.keys))
        continue;
      unfollowed.delete(link);
      for (const next of listMarkerReferences(link.marker)) {
        targets.push(next);
        if (!link.isReadable) unnamedTargets.add(next);
      }
    }
  }
}

/** Whether one path may be a prefix of the other. A merge can shift list items, so any index matches. */
function overlaps(path: readonly PathStep[], keys: readonly string[]): boolean {
  return keys.slice(0, path.length).every((key, i) => {
    const step = path[i] as PathStep;
    return typeof step === 'number' || findMemberKeyOrIndex({ [step]: null }, key) !== undefined;
  });
}

function authorizeRecipe(principal: Principal, { path, marker }: FoundMarker): void {
  if (hasPermissionEverywhere(principal, 'secret:reveal')) return;
  const { type, every } = getRecipe(marker);
  if (type === 'certificate')
    throw createRevealForbiddenError(
      `for the whole estate, to write the certificate at ${describeFieldPath(path)}`,
    );
  // Frequent rotation is costly: each one adds a version, an event and a hook run for every minion.
  if (parseDurationMs(String(every)) < HOUR_MS)
    throw createRevealForbiddenError(
      `for the whole estate, to rotate ${describeFieldPath(path)} more often than once an hour`,
    );
}

async function requireReveal(principal: Principal, pillar: PillarDraft, purpose: string): Promise<void> {
  if (await catchForbiddenError(() => requirePermissionOn(principal, 'secret:reveal', pillar)))
    throw createRevealForbiddenError(`for this pillar, ${purpose}`);
}

function createRevealForbiddenError(detail: string): ColonnadeError {
  return new ColonnadeError('forbidden', `this needs the permission secret:reveal ${detail}`, {
    reason: 'needs_right',
    details: { permission: 'secret:reveal', place: 'secret' },
  });
}

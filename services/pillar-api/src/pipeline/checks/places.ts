// A secret's location determines who can read it. An editor may therefore change a port, but not put a password in a
// banner.
import { ColonnadeError, durationMs, isWholeSecret, pillarAad, readOutline } from '@colonnade/contracts';
import type { EstateStore, PillarDraft, PillarRecord } from '@colonnade/estate-store';
import { canonicalText, isMapping, type Value } from '@colonnade/value';
import {
  type FoundMarker,
  findStep,
  generatedNameOf,
  isMarker,
  markersIn,
  memberOf,
  type Reference,
  recipeOf,
  referencesOf,
  type Step,
  sealedIn,
  showPath,
  tagOf,
  withoutState,
  writePath,
} from '@colonnade/value/outline';
import type { Principal } from '../../auth/authenticate.ts';
import { findDenial, holdsEverywhere, requireOn } from '../../auth/rights.ts';
import { follow } from '../../effects/graph.ts';
import type { ReferenceCache } from '../../effects/reference-cache.ts';
import { everyRow } from '../../estate/estate.ts';
import type { PillarChange } from '../../estate/pipeline-types.ts';
import { createBudget, pairItems } from './list-items.ts';

export type PlaceParts = {
  store: Pick<EstateStore, 'getVersion' | 'getVersionBefore' | 'listOutlines'>;
  references: ReferenceCache;
};

const HOUR_MS = 3_600_000;

/**
 * Requires `secret:reveal` for each secret whose scope, name, path or visibility changes. A deferred move needs it
 * from whoever applies it instead, so only what the change does beyond that move is checked.
 * @throws ColonnadeError `forbidden`
 */
export async function requirePlaces(
  parts: PlaceParts,
  principal: Principal,
  { before, after, isRestored = false, deferred }: PillarChange,
): Promise<void> {
  if (after === undefined || principal.access.whole.has('secret:reveal')) return;
  const move = deferred?.step === 'move' ? deferred : undefined;
  if (move !== undefined && move.carried === undefined) return;
  const carried = new Map(move?.carried);
  const last = before ?? (isRestored ? await parts.store.getVersion(after.pid) : undefined);
  const outline = readOutline(after.value);
  const isUnhidden = last !== undefined && readOutline(last.value)?.hidden === true && !outline?.hidden;
  if (isUnhidden) await requireReveal(principal, last, 'to unhide a pillar');
  const markers = markersIn(outline?.value ?? null);
  const isMoved = move === undefined && last !== undefined && pillarAad(last) !== pillarAad(after);
  if (isMoved && isWholeSecret(after)) await requireReveal(principal, last, 'to move it');
  if (isMoved && markers.some(({ tag }) => tag === '!sealed' || tag === '!generate'))
    await requireReveal(principal, last, 'to move its secret fields');
  if (outline === undefined || (outline.generated && !isMoved)) return;

  const placed = markers.filter(({ path }) => !carried.has(writePath(path)));
  // The fields are compared as if the deferred move had already happened.
  const compared = move && last ? { ...last, ...move.to } : last;
  if (!isMoved) await requireFields(parts, principal, { after, last: compared, isRestored }, placed);
  const findEarlier = createMatcher(isMoved || isUnhidden ? undefined : before, after);
  const isNew = (one: FoundMarker) =>
    !isSameMarker(findEarlier(one), one) && carried.get(writePath(one.path)) !== markerText(one.marker);
  for (const found of markers.filter(isNew)) {
    if (isSecretReference(found)) await requireTargets(parts, principal, found);
    // `requireFields` has already checked the original location of a restored recipe.
    else if (found.tag === '!generate' && (isMoved || !isRestored)) requireRecipe(principal, found);
  }
}

/**
 * Requires `secret:reveal` for each secret field that moves. A field needs no permission if the change supplies its
 * value, or if it returns to its last location.
 */
async function requireFields(
  { store }: PlaceParts,
  principal: Principal,
  { after, last, isRestored }: { after: PillarDraft; last: PillarDraft | undefined; isRestored: boolean },
  markers: readonly FoundMarker[],
): Promise<void> {
  // Only a restore can move a recipe's ID, and with it the minions' values, to another location.
  const idsIn = (value: Value = null) =>
    new Set([...sealedIn(value).map(({ id }) => id), ...(isRestored ? generatedNamesIn(value) : [])]);
  let fields = markers.flatMap((found) => [...idsIn(found.marker)].map((id) => ({ ...found, id })));
  for (let version = last; version !== undefined && fields.length > 0; ) {
    const [held, findEarlier] = [idsIn(outlineIn(version)), createMatcher(version, after)];
    const isElsewhere = pillarAad(version) !== pillarAad(after);
    const moved = fields.filter(
      (one) => held.has(one.id) && (isElsewhere || !idsIn(findEarlier(one)).has(one.id)),
    );
    if (moved[0] !== undefined) await requireReveal(principal, version, describeMove(moved[0]));
    for (const one of moved) if (isElsewhere && one.tag === '!generate') requireRecipe(principal, one);
    fields = fields.filter(({ id }) => !held.has(id));
    version = isRestored
      ? await store.getVersionBefore(after.pid, (version as PillarRecord).tick)
      : undefined;
  }
}

function describeMove({ path }: FoundMarker): string {
  const advice = path.some((step) => typeof step === 'number')
    ? '. If the secret stays with its list item, change that item in a separate write'
    : '';
  return `to move a secret field to ${showPath(path)}${advice}`;
}

function generatedNamesIn(outline: Value): string[] {
  return markersIn(outline).flatMap(({ tag, marker }) =>
    tag === '!generate' ? (generatedNameOf(marker) ?? []) : [],
  );
}

/** Returns a function that takes a marker in `after` and finds the value at the same location in `before`. */
function createMatcher(before: PillarDraft | undefined, after: PillarDraft) {
  return matchOutlines(before && outlineIn(before), outlineIn(after));
}

export function matchOutlines(earlier: Value | undefined, later: Value) {
  const pairings = new Map<Value, (number | undefined)[]>();
  const budget = createBudget();
  return ({ path }: FoundMarker): Value | undefined => {
    let [was, is] = [earlier, later];
    for (const step of path) {
      if (Array.isArray(was) && Array.isArray(is)) {
        if (!pairings.has(is)) pairings.set(is, pairItems(was, is, budget));
        was = was[pairings.get(is)?.[step as number] ?? -1];
      } else {
        const isThere = typeof step === 'string' && was !== undefined && isMapping(was) && !isMarker(was);
        was = isThere && Object.hasOwn(was as object, step) ? memberOf(was as Value, step) : undefined;
      }
      is = memberOf(is, step);
    }
    return was;
  };
}

function outlineIn({ value }: Pick<PillarDraft, 'value'>): Value {
  return readOutline(value)?.value ?? null;
}

function isSameMarker(earlier: Value | undefined, { tag, marker }: FoundMarker): boolean {
  return tagOf(earlier) === tag && markerText(earlier ?? null) === markerText(marker);
}

/** Identifies what a marker asks for, whatever value it has generated so far. */
export function markerText(marker: Value): string {
  return canonicalText(withoutState(marker));
}

export function isSecretReference({ tag }: FoundMarker): boolean {
  return tag === '!secret-ref' || tag === '!secret-text';
}

/** Requires `secret:reveal` for every secret that a secret reference can reach, through any chain and in any scope. */
async function requireTargets({ store, references }: PlaceParts, principal: Principal, found: FoundMarker) {
  const isDenied = (name: string) =>
    name !== 'colonnade' && !holdsEverywhere(principal, 'secret:reveal', name);
  const check = ({ name }: Reference) => {
    if (!isDenied(name)) return;
    const purpose = `to write the ${found.tag}${found.path.length === 0 ? '' : ` at ${showPath(found.path)}`}`;
    throw forbidden(`for ${showPath([], name)} in every scope, ${purpose}`);
  };
  const targets = referencesOf(found.marker);
  targets.forEach(check);
  const names = follow(
    [await references()],
    'targets',
    targets.map(({ name }) => name),
  );
  if (![...names].some(isDenied)) return;
  // The graph tracks only names and keeps stale edges, so check the stored outlines to see which chains really exist.
  const links: (FoundMarker & { name: string })[] = [];
  for await (const pillar of everyRow((page) => store.listOutlines(page))) {
    const own = names.has(pillar.name) ? markersIn(outlineIn(pillar)).filter(isSecretReference) : [];
    links.push(...own.map((one) => ({ ...one, name: pillar.name })));
  }
  const unfollowed = new Set(links);
  for (const target of targets) {
    check(target);
    for (const link of unfollowed)
      if (link.name === target.name && overlaps(link.path, target.keys) && unfollowed.delete(link))
        targets.push(...referencesOf(link.marker));
  }
}

/** Whether one path may be a prefix of the other. A merge can shift list items, so any index matches. */
function overlaps(path: readonly Step[], keys: readonly string[]): boolean {
  return keys.slice(0, path.length).every((key, i) => {
    const step = path[i] as Step;
    return typeof step === 'number' || findStep({ [step]: null }, key) !== undefined;
  });
}

function requireRecipe(principal: Principal, { path, marker }: FoundMarker): void {
  if (holdsEverywhere(principal, 'secret:reveal')) return;
  const { type, every } = recipeOf(marker);
  if (type === 'certificate')
    throw forbidden(`for the whole estate, to write the certificate at ${showPath(path)}`);
  // Frequent rotation is costly: each one adds a version, an event and a hook run for every minion.
  if (durationMs(String(every)) < HOUR_MS)
    throw forbidden(`for the whole estate, to rotate ${showPath(path)} more often than once an hour`);
}

async function requireReveal(principal: Principal, place: PillarDraft, purpose: string): Promise<void> {
  if (await findDenial(() => requireOn(principal, 'secret:reveal', place)))
    throw forbidden(`for this pillar, ${purpose}`);
}

function forbidden(where: string): ColonnadeError {
  return new ColonnadeError('forbidden', `this needs the permission secret:reveal ${where}`, {
    reason: 'needs_right',
    details: { permission: 'secret:reveal', place: 'secret' },
  });
}

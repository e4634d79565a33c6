import {
  ColonnadeError,
  durationMs,
  type Outline,
  type PillarContext,
  readOutline,
} from '@colonnade/contracts';
import { canonicalText, type Value } from '@colonnade/value';
import {
  type Found,
  markersIn,
  recipeOf,
  referencesOf,
  type Step,
  sealedIn,
  showPath,
} from '@colonnade/value/outline';
import type { Principal } from '../../auth/authenticate.ts';
import { holdsEverywhere, requireOn } from '../../auth/rights.ts';

const HOUR_MS = 3_600_000;

/**
 * The place of a secret decides who can read it. So an editor may change a port, but cannot put a password
 * into a banner.
 * @param before the stored outline at this place; undefined: there is none
 * @param after as it is to be stored; only `newIds` are fields whose text the caller has just sent
 * @throws ColonnadeError `forbidden`
 */
export async function requireOutlineRights(
  principal: Principal,
  place: PillarContext,
  { before, after, newIds }: { before: Outline | undefined; after: Outline; newIds?: ReadonlySet<string> },
): Promise<void> {
  const isUnhidden = before?.hidden === true && !after.hidden;
  if (isUnhidden) await requireReveal(principal, place, 'to unhide a pillar');
  const stored = before === undefined || isUnhidden ? null : before.value;

  const storedFields = new Set(sealedIn(stored).map(({ path, id }) => keyOf(path, id)));
  const moved = sealedIn(after.value).find(
    ({ path, id }) => !newIds?.has(id) && !storedFields.has(keyOf(path, id)),
  );
  if (moved !== undefined)
    await requireReveal(principal, place, `to move a secret field to ${showField(moved)}`);

  const storedMarkers = new Set(markersIn(stored).map(markerKey));
  for (const found of markersIn(after.value)) {
    if (!storedMarkers.has(markerKey(found))) requireTargets(principal, found);
  }
}

/**
 * An outline that comes to another place takes all its secrets along. Only plain references move freely.
 * @throws ColonnadeError `forbidden`
 */
export async function requireRelocationRights(
  principal: Principal,
  from: PillarContext & { value: Value },
): Promise<void> {
  const markers = markersIn(readOutline(from.value)?.value ?? null);
  if (markers.some(({ tag }) => tag === '!sealed' || tag === '!generate'))
    await requireReveal(principal, from, 'to move its secret fields');
  for (const found of markers) requireTargets(principal, found);
}

/** An earlier version at the same place was allowed there. Only unhiding needs a right. @throws ColonnadeError `forbidden` */
export async function requireRestoreRights(
  principal: Principal,
  now: PillarContext & { value: Value },
  earlier: Value,
): Promise<void> {
  if (readOutline(now.value)?.hidden === true && readOutline(earlier)?.hidden !== true)
    await requireReveal(principal, now, 'to unhide a pillar');
}

function requireTargets(principal: Principal, found: Found): void {
  const { tag, marker } = found;
  if (isCertificate(found) && !holdsEverywhere(principal, 'secret:reveal'))
    throw forbidden(`for the whole estate, to write the certificate at ${showField(found)}`);
  // Each rotation adds a version, an event and a run of hooks for every minion.
  const isFrequent = tag === '!generate' && durationMs(String(recipeOf(marker).every)) < HOUR_MS;
  if (isFrequent && !holdsEverywhere(principal, 'secret:reveal'))
    throw forbidden(`for the whole estate, to rotate ${showField(found)} more often than once an hour`);
  if (tag !== '!secret-ref' && tag !== '!secret-text') return;
  const target = referencesOf(marker).find(
    ({ name }) => name !== 'colonnade' && !holdsEverywhere(principal, 'secret:reveal', name),
  );
  if (target !== undefined)
    throw forbidden(
      `for ${showPath([], target.name)} in every scope, to write the ${tag} at ${showField(found)}`,
    );
}

function isCertificate({ tag, marker }: Found): boolean {
  return tag === '!generate' && recipeOf(marker).type === 'certificate';
}

/** Another position in the same list is the same place. */
function keyOf(path: readonly Step[], what: Value): string {
  return canonicalText([path.map((step) => (typeof step === 'number' ? null : step)), what]);
}

function markerKey({ path, tag, marker }: Found): string {
  return keyOf(path, tag === '!generate' ? recipeOf(marker) : marker);
}

function showField({ path }: Found): string {
  const generated = path.indexOf('!generate');
  return showPath(generated === -1 ? path : path.slice(0, generated));
}

async function requireReveal(principal: Principal, place: PillarContext, purpose: string): Promise<void> {
  await requireOn(principal, 'secret:reveal', place).catch((thrown) => {
    throw thrown instanceof ColonnadeError && thrown.code === 'forbidden'
      ? forbidden(`for this pillar, ${purpose}`)
      : thrown;
  });
}

function forbidden(where: string): ColonnadeError {
  return new ColonnadeError('forbidden', `this needs the permission secret:reveal ${where}`);
}

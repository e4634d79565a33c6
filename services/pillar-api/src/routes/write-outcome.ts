// Describes a write to one pillar: how its value changes, which minions that affects, and what the writer may regret.
import { isWholeSecret, minionEnv, readOutline, SECRET_MASK, type WriteOutcome } from '@colonnade/contracts';
import type { EstateStore, PillarDraft } from '@colonnade/estate-store';
import { isMapping, type Value } from '@colonnade/value';
import { isRotation } from '@colonnade/value/changes';
import { findDifferences } from '@colonnade/value/diff';
import { isMarker, markersIn, outlineOf, showPath } from '@colonnade/value/outline';
import type { CoverageOf } from '../effects/coverage.ts';
import { findEffects } from '../effects/effects.ts';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import type { Change, Outcome, PillarChange } from '../estate/pipeline-types.ts';
import { isGenerated } from '../generated/slots.ts';
import { findOwner } from '../git/owners.ts';
import { withAllBelow } from '../minions/reach.ts';

type Parts = { store: EstateStore; references: ReferenceCache; logFailure(error: unknown): void };

const MOST_CHANGES = 10;
/** The write waits for the comparison of all minions, so give up on counting them after this many milliseconds. */
const LONGEST_MS = 3000;
/** The count stops this much earlier, to leave time for the sample. */
const SAMPLE_MS = 500;
/** Without a count, the warnings come from this many of the pillar's minions. */
const SAMPLED = 50;

/** Returns undefined unless the change is a direct write to exactly one pillar. */
export async function describeWrite(
  parts: Parts,
  { actor, bulk, proposal }: Change,
  { pillars, mutations, warnings }: Outcome,
): Promise<WriteOutcome | undefined> {
  if (bulk !== undefined || proposal !== undefined || actor.way === 'propose') return undefined;
  const [written, other] = pillars.filter(
    ({ before, after }) => ![before, after].some((one) => one && isGenerated(one)),
  );
  const pillar = written?.after ?? written?.before;
  if (written === undefined || pillar === undefined || other !== undefined) return undefined;
  const { before, after } = written;
  const verb = verbOf(written);
  const changes = listChanges(written);
  const owner = await findOwner(parts.store, written);
  // Even a count would let a caller with scoped roles test guesses about the values in other scopes.
  const readsAll = actor.request?.principal.access.whole.has('estate:read') === true;
  // The comparison identifies a generated value by its recipe, so it would miss a rotation.
  const isCounted = readsAll && !actor.omitsAffected && !isRotation(contentOf(before), contentOf(after));
  const end = AbortSignal.timeout(LONGEST_MS);
  const counted = isCounted
    ? await countMinions(parts, mutations, AbortSignal.timeout(LONGEST_MS - SAMPLE_MS))
    : undefined;
  const isSampled = readsAll && counted === undefined && after !== undefined && isMapping(after.value);
  const compared = isSampled
    ? await countMinions(parts, mutations, end, () => sampleMinions(parts.store, after))
    : counted;
  return {
    verb,
    pillar: viewPlace(pillar),
    former: before && after && viewPlace(before),
    changes: changes.slice(0, MOST_CHANGES),
    changes_more: Math.max(0, changes.length - MOST_CHANGES),
    repository: owner === undefined ? undefined : { id: readsAll ? owner : undefined },
    ...counted,
    warnings: [...warnings.map(({ detail }) => detail), ...(compared?.warnings ?? [])],
  };
}

function verbOf({ before, after, isRestored }: PillarChange): WriteOutcome['verb'] {
  if (after === undefined) return 'deleted';
  if (isRestored) return 'restored';
  if (before === undefined) return 'created';
  if (before.pillarenv !== after.pillarenv) return 'moved';
  if (before.name !== after.name) return 'renamed';
  return isRotation(contentOf(before), contentOf(after)) ? 'rotated' : 'changed';
}

function viewPlace(pillar: PillarDraft): WriteOutcome['pillar'] {
  const { name, tgtType, tgtId, pillarenv, value } = pillar;
  const hidden = readOutline(value)?.hidden ?? false;
  return {
    name,
    tgt_type: tgtType,
    tgt_id: tgtId,
    pillarenv,
    is_whole_secret: isWholeSecret(pillar),
    hidden,
  };
}

/** Returns the pillar as an outline, or undefined if it is missing or a whole secret. */
function contentOf(pillar: PillarDraft | undefined): Value | undefined {
  if (pillar === undefined) return undefined;
  return pillar.isSecret ? readOutline(pillar.value)?.value : outlineOf(pillar.value);
}

function listChanges({ before, after }: PillarChange): WriteOutcome['changes'] {
  const [old, fresh] = [contentOf(before), contentOf(after)];
  if (after === undefined || fresh === undefined) return [];
  if (before === undefined) return [{ path: showPath([], after.name), after: fresh }];
  if (old === undefined) return [];
  const holdsSecret = (side: Value | undefined) =>
    markersIn(side ?? null).some(({ tag }) => tag === '!sealed');
  return Array.from(findDifferences(old, fresh, isMarker), ({ steps, ...sides }) => {
    // Don't repeat a plain value that is becoming a secret.
    const isSealed = sides.before !== undefined && !holdsSecret(sides.before) && holdsSecret(sides.after);
    return { path: showPath(steps, after.name), ...sides, ...(isSealed && { before: SECRET_MASK }) };
  });
}

/** Returns undefined if the comparison fails or takes too long, because that must not stop the write. */
async function countMinions(
  { store, references, logFailure }: Parts,
  mutations: Outcome['mutations'],
  signal: AbortSignal,
  sample?: () => Promise<string[]>,
): Promise<Pick<WriteOutcome, 'affected' | 'warnings'> | undefined> {
  const warnings: string[] = [];
  let coverageOf: CoverageOf | undefined;
  try {
    const { affected: count, changes } = await findEffects(store, references, mutations, {
      signal,
      among: await sample?.(),
      suspectsAll: true,
      onWarnings: (found) => warnings.push(...found.map(({ detail }) => detail)),
      onCoverage(found) {
        coverageOf = found;
      },
    });
    const ofAll = changes.find((row) => row.count === count);
    return { affected: { count, ...(ofAll && coverageOf?.(ofAll)) }, warnings };
  } catch (thrown) {
    if (!signal.aborted) logFailure(thrown);
    return undefined;
  }
}

/** Returns the scopes of the first minions that get a pillar. */
async function sampleMinions(
  store: EstateStore,
  { tgtType, tgtId, pillarenv }: PillarDraft,
): Promise<string[]> {
  if (tgtType !== 'root' && tgtType !== 'collection') return [pillarenv];
  const filter = tgtType === 'root' ? {} : { collections: [...(await withAllBelow(store, [tgtId]))] };
  const { rows } = await store.listMinions(filter, { after: undefined, limit: SAMPLED });
  return rows.map(({ id, master }) => minionEnv(id, master));
}

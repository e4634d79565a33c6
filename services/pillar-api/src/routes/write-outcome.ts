// Describes a write to one pillar: how its value changes, which minions that affects, and what the writer may regret.
import {
  getLookupName,
  isLookupSecret,
  isWholeSecret,
  minionEnv,
  type Rights,
  readOutline,
  SECRET_MASK,
  type WriteOutcome,
} from '@colonnade/contracts';
import type { EstateStore, PillarDraft } from '@colonnade/estate-store';
import { isMapping, type Value } from '@colonnade/value';
import { isGeneratedValueRotation } from '@colonnade/value/changes';
import { findDifferences } from '@colonnade/value/diff';
import { describeFieldPath, isMarker, listMarkers, valueToOutline } from '@colonnade/value/outline';
import { createPermissionFilter } from '../auth/rights.ts';
import type { CollectionCoverageLookup } from '../effects/coverage.ts';
import { findEffects } from '../effects/effects.ts';
import { readRecordDiff } from '../effects/estate-diff.ts';
import { createLookupAudienceReader, findRivalScopes } from '../effects/lookup-audience.ts';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import type { ChangeEvaluation, ChangeRequest, PillarRecordChange } from '../estate/pipeline-types.ts';
import { isMinionGeneratedPillar } from '../generated-values/slots.ts';
import { findDriftedRepository } from '../git/drift-warnings.ts';
import { includeDescendants } from '../minions/reach.ts';
import { getTeamViewer } from '../pipeline/compare-for-caller.ts';

type Deps = { store: EstateStore; references: ReferenceCache; logFailure(error: unknown): void };

const MAX_LISTED_CHANGES = 10;
/** The write waits for the comparison of all minions, so give up on counting them after this many milliseconds. */
const COUNT_TIMEOUT_MS = 3000;
/** The count stops this much earlier, to leave time for the sample. */
const SAMPLE_RESERVE_MS = 500;
/** Without a count, the warnings come from this many of the pillar's minions. */
const SAMPLE_SIZE = 50;

/** Returns undefined unless the change is a direct write to exactly one pillar, or to the values of one lookup secret. */
export async function describeWrite(
  deps: Deps,
  change: ChangeRequest,
  { pillars, mutations, warnings }: ChangeEvaluation,
): Promise<WriteOutcome | undefined> {
  const { actor, bulk, proposal } = change;
  if (bulk !== undefined || proposal !== undefined || actor.way === 'propose') return undefined;
  const [pillarChange, ...otherChanges] = pillars.filter(
    ({ before, after }) => ![before, after].some((draft) => draft && isMinionGeneratedPillar(draft)),
  );
  const pillar = pillarChange?.after ?? pillarChange?.before;
  if (pillarChange === undefined || pillar === undefined) return undefined;
  const lookupName = getLookupName(pillar.name);
  const isSameSecret = ({ before, after }: PillarRecordChange) =>
    lookupName !== undefined && getLookupName((after ?? before)?.name ?? '') === lookupName;
  if (!otherChanges.every(isSameSecret)) return undefined;
  const { before, after } = pillarChange;
  const verb = classifyWrite(pillarChange);
  const changes = listChanges(pillarChange);
  const owner = await findDriftedRepository(deps.store, pillarChange);
  // Even a count would let a caller with scoped roles test guesses about the values in other scopes.
  const canReadEstate = actor.request?.principal.access.estateWide.has('estate:read') === true;
  const viewer = getTeamViewer(change);
  const showsMinions = canReadEstate || viewer !== undefined;
  const valueChanges = [pillarChange, ...otherChanges];
  const values = valueChanges.flatMap((value) => value.after ?? value.before ?? []);
  // The comparison identifies a generated value by its recipe, so it would miss a rotation.
  const isCounted =
    showsMinions &&
    !actor.omitsAffected &&
    !isGeneratedValueRotation(getOutline(before), getOutline(after)) &&
    !(canReadEstate && (await isAudienceEnough(deps, valueChanges, values)));
  const deadline = AbortSignal.timeout(COUNT_TIMEOUT_MS);
  const fullCount = isCounted
    ? await countMinions(deps, mutations, viewer, AbortSignal.timeout(COUNT_TIMEOUT_MS - SAMPLE_RESERVE_MS))
    : undefined;
  const isSampled = showsMinions && fullCount === undefined && after !== undefined && isMapping(after.value);
  const comparison = isSampled
    ? await countMinions(deps, mutations, viewer, deadline, () => sampleMinions(deps.store, after))
    : fullCount;
  const lookup =
    isLookupSecret(pillar) && !actor.omitsAffected
      ? await countAudience(deps, change, values, after === undefined ? [] : mutations, deadline)
      : undefined;
  return {
    verb,
    pillar: toPillarSummary(pillar),
    former: before && after && toPillarSummary(before),
    changes: changes.slice(0, MAX_LISTED_CHANGES),
    changes_more: Math.max(0, changes.length - MAX_LISTED_CHANGES),
    repository: owner === undefined ? undefined : { id: canReadEstate ? owner : undefined },
    ...fullCount,
    lookup,
    warnings: [...warnings.map(({ detail }) => detail), ...(comparison?.warnings ?? [])],
  };
}

function classifyWrite({ before, after, isRestored }: PillarRecordChange): WriteOutcome['verb'] {
  if (after === undefined) return 'deleted';
  if (isRestored) return 'restored';
  if (before === undefined) return 'created';
  if (before.pillarenv !== after.pillarenv) return 'moved';
  if (before.name !== after.name) return 'renamed';
  return isGeneratedValueRotation(getOutline(before), getOutline(after)) ? 'rotated' : 'changed';
}

function toPillarSummary(pillar: PillarDraft): WriteOutcome['pillar'] {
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
function getOutline(pillar: PillarDraft | undefined): Value | undefined {
  if (pillar === undefined) return undefined;
  return pillar.isSecret ? readOutline(pillar.value)?.value : valueToOutline(pillar.value);
}

function listChanges({ before, after }: PillarRecordChange): WriteOutcome['changes'] {
  const previous = getOutline(before);
  const current = getOutline(after);
  if (after === undefined || current === undefined) return [];
  if (before === undefined) return [{ path: describeFieldPath([], after.name), after: current }];
  if (previous === undefined) return [];
  const holdsSecret = (side: Value | undefined) =>
    listMarkers(side ?? null).some(({ tag }) => tag === '!sealed');
  return Array.from(findDifferences(previous, current, isMarker), ({ steps, ...sides }) => {
    // Don't repeat a plain value that is becoming a secret.
    const isSealed = sides.before !== undefined && !holdsSecret(sides.before) && holdsSecret(sides.after);
    return { path: describeFieldPath(steps, after.name), ...sides, ...(isSealed && { before: SECRET_MASK }) };
  });
}

/** Returns undefined if the comparison fails or takes too long, because that must not stop the write. */
async function countMinions(
  { store, references, logFailure }: Deps,
  mutations: ChangeEvaluation['mutations'],
  viewer: Rights | undefined,
  signal: AbortSignal,
  sample?: () => Promise<string[]>,
): Promise<Pick<WriteOutcome, 'affected' | 'withheld' | 'warnings'> | undefined> {
  const warnings: string[] = [];
  let getCoverage: CollectionCoverageLookup | undefined;
  try {
    const effects = await findEffects(store, references, mutations, {
      viewer,
      signal,
      minionScopes: await sample?.(),
      checksAllPillars: true,
      onWarnings: (mergeWarnings) => warnings.push(...mergeWarnings.map(({ detail }) => detail)),
      onCoverage(lookup) {
        getCoverage = lookup;
      },
    });
    const { affected: count, changes, withheld } = effects;
    const commonChange = changes.find((row) => row.count === count);
    return { affected: { count, ...(commonChange && getCoverage?.(commonChange)) }, withheld, warnings };
  } catch (error) {
    if (!signal.aborted) logFailure(error);
    return undefined;
  }
}

/**
 * Whether a change to a lookup secret in a large scope needs no comparison of all its minions. The audience has their
 * number, and only a value that meets another scope's can deserve a warning that a sample would miss.
 */
async function isAudienceEnough(
  { store, references }: Deps,
  changes: readonly PillarRecordChange[],
  values: readonly PillarDraft[],
): Promise<boolean> {
  const sides = changes.flatMap(({ before, after }) => [before, after]).filter((side) => side !== undefined);
  if (!sides.every(isLookupSecret)) return false;
  const byScope = new Map(sides.map((side) => [side.pillarenv, side]));
  const samples = await Array.fromAsync(byScope.values(), (side) => sampleMinions(store, side));
  if (samples.every(({ length }) => length < SAMPLE_SIZE)) return false;
  if (changes.every((change) => ['changed', 'rotated', 'deleted'].includes(classifyWrite(change))))
    return true;
  const replaced = changes.flatMap(({ before }) => before ?? []);
  return (await findRivalScopes(store, await references(), values, replaced))?.size === 0;
}

/** Like `countMinions`, this never stops the write. */
async function countAudience(
  { store, references, logFailure }: Deps,
  { actor }: ChangeRequest,
  values: readonly PillarDraft[],
  mutations: ChangeEvaluation['mutations'],
  signal: AbortSignal,
): Promise<WriteOutcome['lookup']> {
  if (actor.request === undefined) return undefined;
  try {
    const canRead = await createPermissionFilter(actor.request.principal, 'estate:read');
    const graph = await references();
    await using view = await store.openView();
    const diff = await readRecordDiff(view, mutations);
    const audience = createLookupAudienceReader({ store, view, diff, graph, canRead }, values);
    await audience.addAll(signal);
    return audience.result();
  } catch (error) {
    if (!signal.aborted) logFailure(error);
    return undefined;
  }
}

/** Returns the scopes of the first minions that get a pillar. */
async function sampleMinions(
  store: EstateStore,
  { tgtType, tgtId, pillarenv }: PillarDraft,
): Promise<string[]> {
  if (tgtType !== 'root' && tgtType !== 'collection') return [pillarenv];
  const filter = tgtType === 'root' ? {} : { collections: [...(await includeDescendants(store, [tgtId]))] };
  const { rows } = await store.listMinions(filter, { after: undefined, limit: SAMPLE_SIZE });
  return rows.map(({ id, master }) => minionEnv(id, master));
}

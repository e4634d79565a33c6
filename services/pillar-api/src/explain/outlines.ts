import {
  ColonnadeError,
  type ExplainResponse,
  isExportStopPillarName,
  LIMITS,
  MERGE_OPTIONS_PILLAR,
  readOutline,
} from '@colonnade/contracts';
import type { EstateStore, PillarRecord } from '@colonnade/estate-store';
import {
  buildMinionNameFacts,
  createOutlineResolver,
  getInventoryGrains,
  hasOutlineLayer,
  isHiddenKey,
  isStopLifted,
  type LayeredPillarKey,
  listGrainPaths,
} from '@colonnade/merge';
import { mapWithYields, yieldIfBusy } from '@colonnade/service-kit/scheduling';
import { toCanonicalBytes } from '@colonnade/value';
import { createReferenceTargetLookup, explainOutlineFields } from './fields.ts';
import { createVersionFinder } from './layers.ts';
import type { ResolvedPreviewChange } from './preview-changes.ts';

type Key = ExplainResponse['keys'][number];
type Store = Parameters<typeof createVersionFinder>[0] & Pick<EstateStore, 'getInventory'>;

/** An explanation stops resolving references once this many are broken. */
const MAX_PROBLEMS = 200;

/**
 * Adds `hidden` and `fields` to the keys that have an outline, without decrypting anything. Per-minion generated values
 * appear under their recipes rather than as keys.
 * @param findUnshown returns the names that the response will leave out, which need no fields
 * @throws ColonnadeError `unavailable` if a record has disappeared | `too_large`
 */
export async function explainOutlines(
  store: Store,
  explanation: ExplainResponse,
  changes: readonly ResolvedPreviewChange[],
  omitValues: boolean,
  findUnshown: (layered: ReadonlyMap<string, LayeredPillarKey>) => Promise<ReadonlySet<string>>,
): Promise<ExplainResponse> {
  if (!explanation.keys.some(({ is_secret }) => is_secret)) return explanation;
  const layered = await readLayers(store, explanation, changes);
  const outlined = [...layered.values()].filter(hasOutlineLayer);
  if (outlined.length === 0) return explanation;
  const find = (name: string) => layered.get(name);
  const unshown = omitValues ? new Set() : await findUnshown(layered);
  // Resolve visible keys first, so that hidden ones don't use up the limit on added data.
  const names = outlined
    .filter(({ name }) => !unshown.has(name))
    .toSorted((a, b) => Number(isHiddenKey(a)) - Number(isHiddenKey(b)))
    .map(({ name }) => name);
  const usesGrains = !omitValues && listGrainPaths(outlined).length > 0;
  const grains = getInventoryGrains(
    usesGrains ? await store.getInventory(explanation.master, explanation.minion_id) : undefined,
  );
  const resolveAll = async (assumeGenerated: boolean) => {
    const facts = buildMinionNameFacts(explanation.master, explanation.minion_id);
    const { resolve, problems } = createOutlineResolver(find, {
      facts,
      grains,
      assumeGenerated,
      maxProblems: MAX_PROBLEMS,
    });
    return {
      resolutions: new Map(
        omitValues ? [] : await mapWithYields(names, (name) => [name, resolve(name)] as const),
      ),
      problems,
    };
  };
  let resolved = await resolveAll(false);
  if (resolved.problems.some(({ lacksGenerated }) => lacksGenerated)) resolved = await resolveAll(true);

  const targets = createReferenceTargetLookup(find);
  let remainingBytes: number = LIMITS.natsPayloadBytes;
  const keys = await mapWithYields(explanation.keys, (key): Key[] => {
    const layeredKey = find(key.name);
    if (layeredKey === undefined || !hasOutlineLayer(layeredKey)) return [key];
    if (layeredKey.layers.every(({ value }) => readOutline(value)?.generated)) return [];
    if (isExportStopPillarName(key.name) && isStopLifted(layeredKey)) return [];
    const resolution = resolved.resolutions.get(key.name);
    if (resolution === undefined) return [{ ...key, hidden: isHiddenKey(layeredKey) }];
    remainingBytes -= toCanonicalBytes(resolution.value).length;
    if (remainingBytes < 0) throw new ColonnadeError('too_large', 'the resolved values');
    const problems = resolved.problems.filter(({ name }) => name === key.name);
    const fields = explainOutlineFields(layeredKey, resolution, problems, targets);
    if (!isExportStopPillarName(key.name)) return [{ ...key, hidden: isHiddenKey(layeredKey), fields }];
    // A stop refers to nothing that anyone could look up, and an inactive one has no effect.
    const stops = fields.filter(({ fault }) => fault).map(({ refers_to: _, ...field }) => field);
    return stops.length === 0 ? [] : [{ ...key, hidden: isHiddenKey(layeredKey), fields: stops }];
  });
  return { ...explanation, keys: keys.flat() };
}

/** Reads the records behind each key. */
export async function readLayers(
  store: Store,
  explanation: ExplainResponse,
  changes: readonly ResolvedPreviewChange[],
): Promise<Map<string, LayeredPillarKey>> {
  const readRecord = await createRecordReader(store, explanation, changes);
  const layered = new Map<string, LayeredPillarKey>();
  for (const { name, merge, winner, overrode } of explanation.keys) {
    await yieldIfBusy();
    if (name === MERGE_OPTIONS_PILLAR) continue;
    const origins = merge === undefined ? [winner] : [...overrode.toReversed(), winner];
    const layers = await Promise.all(origins.map((origin) => readRecord(name, origin)));
    layered.set(name, { name, strategy: merge ?? 'whole', layers });
  }
  return layered;
}

/** Purged values and unsaved secrets are read as whole secrets. */
export async function createRecordReader(
  store: Store,
  explanation: ExplainResponse,
  changes: readonly ResolvedPreviewChange[],
) {
  const findVersion = await createVersionFinder(store, explanation);
  return async (name: string, origin: Key['winner']): Promise<PillarRecord> => {
    const change = origin.change === undefined ? undefined : changes[origin.change];
    if (change !== undefined) {
      const address = { tgtType: origin.tgt_type, tgtId: origin.tgt_id, pillarenv: origin.pillarenv, name };
      return {
        ...UNSAVED,
        ...address,
        isSecret: change.is_secret,
        value: change.outline ?? change.value ?? null,
      };
    }
    const version = await findVersion(origin.pid ?? '');
    if (version === undefined)
      throw new ColonnadeError('unavailable', 'a pillar changed during this request: try again');
    return version.purged ? { ...version, isSecret: true } : version;
  };
}

const UNSAVED = { pid: '', createdBy: '', updatedBy: '', createdAtMs: 0, updatedAtMs: 0, tick: 0 };

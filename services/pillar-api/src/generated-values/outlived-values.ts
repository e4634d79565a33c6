// A host is often deleted because it was compromised, so its successor must not get the values that were stolen.
import { type CallContext, joinOutline, parseEnv, readOutline } from '@colonnade/contracts';
import type { EstateStore, PillarDraft } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import {
  describeFieldPath,
  type FoundMarker,
  getGeneratedState,
  listMarkers,
  listSealedFields,
  mapMarkers,
  stripGeneratedState,
} from '@colonnade/value/outline';
import type { KmsClient } from '../kms/kms.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { planOutlineSecrets } from '../secrets/outlines/plan.ts';
import { sealFields } from '../secrets/outlines/write.ts';
import { findDroppedRecipes, keepDrops } from './dropped-values.ts';
import { getMarkerTimeMs } from './slots.ts';

export type DeletedMinionHistoryStore = Pick<EstateStore, 'readStates' | 'listVersions'>;
type Pillar = Pick<PillarDraft, 'name' | 'pillarenv' | 'value'> & { pid?: string | undefined };

const VERSIONS_PER_PAGE = 50;

/**
 * Finds the generated values in a minion's pillar that are older than the last deletion of a minion with that name.
 * A value doesn't count if the pillar has held it since, which happens when another minion is renamed to that name.
 * @param inUse stored pillars, whose values don't count either
 */
export async function findValuesOutlivingMinion(
  store: DeletedMinionHistoryStore,
  pillar: Pillar,
  inUse: readonly PillarDraft[] = [],
): Promise<FoundMarker[]> {
  const env = parseEnv(pillar.pillarenv);
  if (env.kind !== 'minion') return [];
  const generated = listMarkers(readOutline(pillar.value)?.value ?? null).filter(
    ({ tag, marker }) => tag === '!generate' && getGeneratedState(marker)?.current !== undefined,
  );
  if (generated.length === 0) return [];
  const states = await store.readStates('minions', formatMinionKey({ master: env.master, id: env.minionId }));
  const deletion = states.findLast(({ end }) => end?.isDeleted)?.end;
  if (deletion === undefined) return [];
  let older = excludeValuesInUse(generated, inUse).filter(
    ({ marker }) => (getMarkerTimeMs(marker, 'made_at') ?? 0) < deletion.atMs,
  );
  for (let after = deletion.tick; pillar.pid !== undefined && older.length > 0;) {
    const versions = await store.listVersions(pillar.pid, { after, limit: VERSIONS_PER_PAGE });
    older = excludeValuesInUse(older, versions);
    if (versions.length < VERSIONS_PER_PAGE) break;
    after = versions.at(-1)?.tick ?? after;
  }
  return older;
}

/** Drops the generated values that one of these pillars has. */
function excludeValuesInUse(
  generated: readonly FoundMarker[],
  pillars: readonly Pick<PillarDraft, 'value'>[],
): FoundMarker[] {
  const usedIds = new Set(
    pillars.flatMap(({ value }) => readOutline(value)?.sealed ?? []).map(({ id }) => id),
  );
  return generated.filter(({ marker }) => !listSealedFields(marker).every(({ id }) => usedIds.has(id)));
}

/** Returns the outline with only the recipes of these values, so that `planOutlineSecrets` generates them again. */
export function clearGeneratedValues(outline: Value, generated: readonly FoundMarker[]): Value {
  const paths = new Set(generated.map(({ path }) => JSON.stringify(path)));
  return mapMarkers(outline, ({ path, marker }) =>
    paths.has(JSON.stringify(path)) ? stripGeneratedState(marker) : marker,
  );
}

export function describeValueOutlivingMinion(name: string, { path }: FoundMarker): string {
  return `${describeFieldPath(path, name)} gets a new value, because its minion was deleted after the earlier one was generated`;
}

/**
 * Prepares a pillar from the history for a restore. `draft` has only the recipes of its outlived and dropped values.
 * @param tick that of the version
 */
export async function planRegenerationOnRestore(
  store: DeletedMinionHistoryStore,
  pillar: PillarDraft,
  tick: number,
) {
  const outlived = await findValuesOutlivingMinion(store, pillar);
  const dropped = await findDroppedRecipes(store, { ...pillar, tick });
  const droppedValues = dropped.filter(({ marker }) => getGeneratedState(marker)?.current !== undefined);
  const warnings = [
    ...outlived.map((marker) => describeValueOutlivingMinion(pillar.name, marker)),
    ...droppedValues.map(
      ({ path }) =>
        `${describeFieldPath(path, pillar.name)} gets a new value, because a rotation dropped the earlier one`,
    ),
  ];
  const stored = outlived.length + dropped.length === 0 ? undefined : readOutline(pillar.value);
  if (stored === undefined) return { draft: pillar, warnings };
  const buildDraft = (enc: Value, outline: Value) => ({
    ...pillar,
    value: joinOutline(enc, { ...stored, value: keepDrops(outline, dropped) }),
  });
  const replaced = [...outlived, ...droppedValues];
  if (replaced.length === 0) return { draft: buildDraft(pillar.value, stored.value), warnings };
  const plan = planOutlineSecrets(stored.value, clearGeneratedValues(stored.value, replaced));
  const generate = async (kms: Pick<KmsClient, 'changeFields'>, call: CallContext): Promise<PillarDraft> => {
    const { enc, outline } = await sealFields(kms, pillar, pillar.value, plan, call);
    return buildDraft(enc, outline);
  };
  return { draft: buildDraft(pillar.value, plan.outline), warnings, generate };
}

// The part of `minion add --like` that deals with the stops of an export.
import type { TypedApiClient } from '@colonnade/api-client';
import {
  EXPORT_STOP_PILLAR,
  FILE_COLLECTION_INFIX,
  isExportStopPillarName,
  SINGLE_HOST_SUFFIX,
  TOP_FILE_LABEL,
} from '@colonnade/contracts';
import {
  type MinionToCopy,
  type PillarSearchItem,
  readPillarsInheritedFromCollections,
} from './model-minion.ts';

/** The collections of one file share its number, as in `MASTER.sls.02-app.stage-dev`. */
const FILE_PREFIX = new RegExp(`^.*?${FILE_COLLECTION_INFIX.replaceAll('.', '\\.')}\\d+-`, 'u');

type Minion = {
  id: string;
  collections: readonly string[];
  rule_collections?: string[] | undefined;
  last_request_at?: string | undefined;
};

/**
 * Finds the collections that the model has by a rule on its grains, and that a stopped minion must join by name. The
 * warnings describe the stops that remain.
 * @param explicitCollections the minion's explicit memberships, including the copied ones
 */
export async function planCollectionsToLiftStops(
  api: TypedApiClient,
  model: MinionToCopy,
  minion: Minion,
  explicitCollections: string[],
) {
  const result = { collections: [] as string[], warnings: [] as string[] };
  if (!model.hasStops) return result;
  const stops = await readStops(api, model, minion, explicitCollections);
  const params = { master: model.master, id: minion.id };
  // Grains that haven't arrived yet may match a rule.
  const hasSentGrains = async () =>
    minion.last_request_at !== undefined ||
    (await api.tryCall('GET /masters/:master/minions/:id/inventory', { params })) !== undefined;
  const canCopy = stops.length > 0 && (await hasSentGrains());
  for (const { name, reasons } of stops) {
    const neededCollections = await findLiftingCollections(api, model, minion, name);
    if (neededCollections.length === 0)
      result.warnings.push(...reasons.map((reason) => `${minion.id}: ${reason}`));
    else if (!canCopy)
      result.warnings.push(
        adviseWithoutGrains(
          minion,
          neededCollections,
          await isPossiblyPersonal(api, model, neededCollections),
        ),
      );
    else if (await isPossiblyPersonal(api, model, neededCollections)) {
      const advice = `If it is shared, add ${formatCollectionFlags(neededCollections)}`;
      result.warnings.push(
        `${minion.id} is not placed, because it would get a secret that only ${model.id} has. ${advice}`,
      );
    } else result.collections.push(...neededCollections);
  }
  result.collections = await withOverrides(api, minion, result.collections);
  if (result.collections.length > 0)
    result.warnings.push(
      `${minion.id} keeps these collections and their secrets even if its grains change. If they do, run "colonnade minion remove ${model.master} ${minion.id} ${formatCollectionFlags(result.collections)}"`,
    );
  // Files that the minion joined earlier must stay in order with the new ones.
  const earlierCollections = minion.collections.filter(
    (id) => FILE_PREFIX.test(id) && !model.collections.includes(id),
  );
  return { ...result, collections: [...earlierCollections, ...result.collections].sort() };
}

function formatCollectionFlags(collections: readonly string[]): string {
  return collections.map((id) => `--collection ${id}`).join(' ');
}

/** Neither a registered salt-ssh host nor the master's own ID sends its first grains by itself. */
function adviseWithoutGrains(
  { id }: Minion,
  neededCollections: readonly string[],
  isPersonal: boolean,
): string {
  const step = isPersonal
    ? 'target it in top.sls and export again'
    : `add ${formatCollectionFlags(neededCollections)}`;
  return [
    `${id} has sent no grains yet, so run this again if its first request is stopped`,
    'For a salt-ssh host, first run "salt-run colonnade.inventory hosts=FILE"',
    `For the master's own ID, ${step}`,
  ].join('. ');
}

/**
 * A membership by name wins over all memberships by rule. To keep the order of the files, the minion also joins by name
 * those of its later collections that have the same pillars.
 */
async function withOverrides(
  api: TypedApiClient,
  minion: Minion,
  liftingCollections: readonly string[],
): Promise<string[]> {
  const joinedCollections: string[] = [];
  const overridingNames = new Set<string>();
  for (const id of [...new Set([...liftingCollections, ...(minion.rule_collections ?? [])])].sort()) {
    if (joinedCollections.length === 0 && !liftingCollections.includes(id)) continue;
    const { pillars } = await readPillarsInheritedFromCollections(api, [id]);
    const names = pillars.map(({ name }) => name).filter((name) => !isExportStopPillarName(name));
    if (!liftingCollections.includes(id) && !names.some((name) => overridingNames.has(name))) continue;
    joinedCollections.push(id);
    for (const name of names) overridingNames.add(name);
  }
  return joinedCollections;
}

async function readStops(
  api: TypedApiClient,
  { master }: MinionToCopy,
  { id }: Minion,
  collections: string[],
) {
  const body = { master, minion_id: id, collections, with_rules: true };
  const { keys } = await api.call('POST /explain/preview', { body });
  return keys
    .map(({ name, fields = [] }) => ({ name, reasons: fields.flatMap(({ fault }) => fault ?? []) }))
    .filter(({ name, reasons }) => isExportStopPillarName(name) && reasons.length > 0);
}

/** Every minion and every stop of one command needs the same collections. */
const filesByModel = new WeakMap<MinionToCopy, { fileCollections: string[]; pillars: PillarSearchItem[] }>();

async function readFileCollections(api: TypedApiClient, model: MinionToCopy) {
  const fileCollections: string[] = [];
  for (const id of model.byRule.filter((collectionId) =>
    collectionId.startsWith(model.master + FILE_COLLECTION_INFIX),
  ))
    if (!(await api.call('GET /collections/:id', { params: { id } })).name.endsWith(SINGLE_HOST_SUFFIX))
      fileCollections.push(id);
  const { pillars } = await readPillarsInheritedFromCollections(api, fileCollections);
  filesByModel.set(model, { fileCollections, pillars });
  return { fileCollections, pillars };
}

/** Lifting the top file's stop also takes each of the model's files that the minion lacks. */
async function findLiftingCollections(
  api: TypedApiClient,
  model: MinionToCopy,
  minion: Minion,
  stop: string,
): Promise<string[]> {
  const { fileCollections, pillars } = filesByModel.get(model) ?? (await readFileCollections(api, model));
  const liftingCollections = pillars
    .filter(({ name, outline }) => name === stop && outline === true)
    .map(({ tgt_id }) => tgt_id);
  if (stop !== `${EXPORT_STOP_PILLAR}/${TOP_FILE_LABEL}` || liftingCollections.length === 0)
    return liftingCollections;
  const presentFiles = new Set(minion.rule_collections?.map(getFilePrefix));
  return fileCollections.filter((id) => !presentFiles.has(getFilePrefix(id)));
}

/** A grain such as a serial number can give a minion a collection to itself, whose secrets are then its own. */
async function isPossiblyPersonal(
  api: TypedApiClient,
  { master }: MinionToCopy,
  ids: readonly string[],
): Promise<boolean> {
  for (const collection of ids) {
    const { items } = await api.call('GET /minions', { query: { master, collection, limit: '2' } });
    if (items.length < 2 && (await readPillarsInheritedFromCollections(api, [collection])).secrets.length > 0)
      return true;
  }
  return false;
}

function getFilePrefix(collection: string): string {
  return FILE_PREFIX.exec(collection)?.[0] ?? collection;
}

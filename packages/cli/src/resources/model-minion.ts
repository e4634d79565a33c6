import type { OperationResponse, TypedApiClient } from '@colonnade/api-client';
import {
  ColonnadeError,
  collectionEnv,
  FILE_COLLECTION_INFIX,
  isExportStopPillarName,
  LIMITS,
  minionEnv,
  STOPS_COLLECTION_SUFFIX,
} from '@colonnade/contracts';
import {
  describeFieldPath,
  getGeneratedPillarName,
  isGeneratedPillarName,
  listMarkers,
} from '@colonnade/value/outline';
import { searchPillars } from '../search-pillars.ts';

export type PillarSearchItem = OperationResponse<'POST /pillars/search'>['items'][number];
export type MinionToCopy = Awaited<ReturnType<typeof readMinionToCopy>>;

/**
 * Reads the memberships that `minion add --like` copies, with warnings about the ways in which a copy can differ from
 * what the minion needs.
 * @throws ColonnadeError `not_found`
 */
export async function readMinionToCopy(api: TypedApiClient, master: string, id: string) {
  const minion = await api.call('GET /masters/:master/minions/:id', { params: { master, id } });
  const { collections, rule_collections: byRule = [] } = minion;
  const collectionsWithRules: string[] = [];
  for (const collectionId of collections)
    if ((await api.call('GET /collections/:id', { params: { id: collectionId } })).rule !== undefined)
      collectionsWithRules.push(collectionId);
  const names = (await readScope(api, minionEnv(id, master))).map(({ name }) => name);
  const hasStops = await readHasStops(api, master);
  const unmarkedCollections = hasStops
    ? []
    : collections.filter((collectionId) => collectionId.startsWith(master + FILE_COLLECTION_INFIX));
  const caveats = [
    [
      `${id} also has pillars of its own, which are not copied (set any that are needed with "colonnade pillar create")`,
      names.filter((name) => !isGeneratedPillarName(name) && !isExportStopPillarName(name)).sort(),
    ],
    ['these collections are copied even if a minion does not match their rules', collectionsWithRules],
    [
      `these secrets may belong to ${id} alone, which an export without stops can't tell (export again with restructure=True)`,
      (await readPillarsInheritedFromCollections(api, unmarkedCollections)).secrets,
    ],
  ] as const;
  const warnings = caveats.flatMap(([message, subjects]) =>
    subjects.length > 0 ? `${message}: ${subjects.join(', ')}` : [],
  );
  return { master, id, collections, byRule, hasStops, warnings };
}

async function readHasStops(api: TypedApiClient, master: string): Promise<boolean> {
  try {
    await api.call('GET /collections/:id', { params: { id: master + STOPS_COLLECTION_SUFFIX } });
    return true;
  } catch (error) {
    // A token that is limited to some collections can still copy those.
    if (error instanceof ColonnadeError && ['not_found', 'forbidden'].includes(error.code)) return false;
    throw error;
  }
}

/** Reads the pillars of these collections and their ancestors, and the paths of the secrets that their members share. */
export async function readPillarsInheritedFromCollections(
  api: TypedApiClient,
  collections: readonly string[],
) {
  const pillars: PillarSearchItem[] = [];
  const ids = new Set(collections);
  // The loop also visits the ancestors that it adds. They leave out any that the token can't read.
  for (const id of ids) {
    const { ancestors = [], owner } = await api.call('GET /collections/:id', { params: { id } });
    for (const ancestor of ancestors) ids.add(ancestor.id);
    pillars.push(...(await readScope(api, collectionEnv(id, owner))));
  }
  return { pillars, secrets: [...new Set(pillars.flatMap(listSecretPaths))].sort() };
}

function readScope(api: TypedApiClient, scope: string): Promise<PillarSearchItem[]> {
  return Array.fromAsync(searchPillars(api, { scopes: [scope], limit: BigInt(LIMITS.pageRows) }));
}

function listSecretPaths({ name, outline, is_secret }: PillarSearchItem): string[] {
  if (outline === undefined) return is_secret ? [name] : [];
  return listMarkers(outline)
    .filter(({ tag, marker }) =>
      tag === '!generate' ? !getGeneratedPillarName(marker) : /^!(?:sealed|secret)/u.test(tag),
    )
    .map(({ path }) => describeFieldPath(path, name));
}

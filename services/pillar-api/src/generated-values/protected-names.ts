// Stops other minions from getting a protected minion's certificate names, which would let them impersonate it.
import { isIPv6, SocketAddress } from 'node:net';
import { ColonnadeError, collectionEnv, minionEnv, minionTarget, parseEnv } from '@colonnade/contracts';
import type { EstateStore, MinionRecord, ProtectionRecord } from '@colonnade/estate-store';
import { listRootScopes } from '@colonnade/merge';
import { ValueError } from '@colonnade/value';
import { parseTextTemplate } from '@colonnade/value/outline';
import { type CollectionIndex, indexCollections } from '../estate/collection-index.ts';
import { iterateRows } from '../estate/estate.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { resolveRecipeForScope } from '../secrets/outlines/generated-state.ts';
import { type GeneratedSlot, listCertificateRecipes, type RecipeSource } from './slots.ts';

type Store = Pick<
  EstateStore,
  'listProtections' | 'listCollections' | 'listMasters' | 'listMinions' | 'listOutlines' | 'getMinion'
>;
type Minion = Pick<MinionRecord, 'master' | 'id' | 'collections'>;

/** A certificate that a minion is about to get. */
export type PendingMinionCertificate = { minion: Minion; source: RecipeSource };

/** The parts of the estate that decide who has which name. `changed` replaces stored minions, by `master/id`. */
type Fleet = {
  protections: readonly ProtectionRecord[];
  collections: CollectionIndex;
  changed?: ReadonlyMap<string, Minion | undefined>;
};

/**
 * Finds the claims to a name that the same CA certifies for a protected minion. If both minions are protected, the
 * older protection keeps the name, so that a new protection can't bypass an existing one.
 */
export async function findCertificateNameConflicts<C extends PendingMinionCertificate>(
  store: Store,
  fleet: Fleet,
  claims: readonly C[],
): Promise<Map<C, ColonnadeError>> {
  const withDescendants = fleet.collections.withDescendants;
  const coverages = fleet.protections
    .toSorted((a, b) => a.createdTick - b.createdTick)
    .map(({ id, collection }) => ({
      id,
      ids: collection === undefined ? undefined : withDescendants([collection]),
    }));
  const taken = new Map<C, ColonnadeError>();
  let unprotectedClaims = claims;
  let listOwnNames: Awaited<ReturnType<typeof createOwnNameLookup>> | undefined;
  for (const { id, ids } of coverages) {
    unprotectedClaims = unprotectedClaims.filter(({ minion }) => ids !== undefined && !isMember(ids, minion));
    if (ids === undefined || unprotectedClaims.length === 0) break;
    const claimedNames = unprotectedClaims.flatMap((claim) =>
      listCertificateNames(claim).map((name) => ({ claim, name })),
    );
    const byName = Map.groupBy(claimedNames, ({ name }) => name);
    listOwnNames ??= await createOwnNameLookup(store, fleet.collections);
    for await (const member of iterateMembers(store, ids, fleet.changed))
      for (const { claim, name } of listOwnNames(member).flatMap((ownName) => byName.get(ownName) ?? []))
        taken.set(claim, createNameTakenError(name, id));
  }
  return taken;
}

/** Returns the per-minion certificates among these slots that must not be generated, and why. */
export async function findCertificateRefusals(
  store: Store,
  slots: readonly GeneratedSlot[],
): Promise<Map<GeneratedSlot, ColonnadeError>> {
  const certificates = slots.filter(({ source }) => source.recipe.type === 'certificate');
  const protections = certificates.length === 0 ? [] : await store.listProtections();
  if (protections.length === 0) return new Map();
  const claims: (PendingMinionCertificate & { slot: GeneratedSlot })[] = [];
  for (const slot of certificates) {
    const env = parseEnv(slot.address.pillarenv);
    const minion = env.kind === 'minion' ? await store.getMinion(env.master, env.minionId) : undefined;
    if (minion !== undefined) claims.push({ minion, source: slot.source, slot });
  }
  const taken = await findCertificateNameConflicts(
    store,
    { protections, collections: indexCollections(await store.listCollections()) },
    claims,
  );
  return new Map([...taken].map(([{ slot }, error]) => [slot, error]));
}

/**
 * Returns a function that lists the names that identify a minion: those derived from its ID, and those in its own
 * pillars. A fixed name in a shared scope, such as `localhost`, does not belong to any one minion.
 */
async function createOwnNameLookup(store: Store, { tree }: CollectionIndex) {
  const pillars = await Array.fromAsync(
    iterateRows((page) => store.listOutlines(page)),
    listCertificateRecipes,
  );
  const byScope = Map.groupBy(pillars.flat(), ({ pillar }) => pillar.pillarenv);
  const envsByMaster = new Map((await store.listMasters()).map(({ id, envs }) => [id, envs]));
  return (minion: Minion): string[] => {
    const branches = minion.collections
      .flatMap(tree.branch)
      .map((id) => collectionEnv(id, tree.get(id)?.owner));
    const shared = [...listRootScopes(minion, envsByMaster.get(minion.master) ?? []), ...branches]
      .flatMap((scope) => byScope.get(scope) ?? [])
      .flatMap((source) => listCertificateNames({ minion, source }, isDerivedFromMinionId));
    const ownSources = byScope.get(minionEnv(minion.id, minion.master)) ?? [];
    return [...shared, ...ownSources.flatMap((source) => listCertificateNames({ minion, source }))];
  };
}

function isDerivedFromMinionId(name: string): boolean {
  return parseTextTemplate(name).some((piece) => typeof piece !== 'string' && piece.keys[0] !== 'master');
}

/** Returns a certificate's names as `CA/name`, in canonical form. A recipe with invalid names has none. */
function listCertificateNames(
  { minion, source: { recipe } }: PendingMinionCertificate,
  shouldKeep = (_name: string) => true,
): string[] {
  if (recipe.type !== 'certificate') return [];
  try {
    const filteredRecipe = { ...recipe, ...(recipe.names && { names: recipe.names.filter(shouldKeep) }) };
    const { names = [minion.id] } = resolveRecipeForScope(
      filteredRecipe,
      minionTarget(minion.id, minion.master),
    ) as typeof recipe;
    return names.map((name) => `${recipe.ca}/${canonicalizeName(name)}`);
  } catch (error) {
    if (error instanceof ColonnadeError || error instanceof ValueError) return [];
    throw error;
  }
}

/** Gives all spellings of a name the same form. Some clients treat an IPv4-mapped address as the IPv4 address itself. */
function canonicalizeName(name: string): string {
  if (!isIPv6(name) || name.includes('%')) return name.toLowerCase();
  return new SocketAddress({ address: name, family: 'ipv6' }).address.replace(/^::ffff:(?=\d+\.)/u, '');
}

async function* iterateMembers(
  store: Store,
  ids: ReadonlySet<string>,
  changed: Fleet['changed'] = new Map(),
) {
  for await (const minion of iterateRows((page) =>
    store.listMinions({ collections: [...ids], withServices: true }, page),
  ))
    if (!changed.has(formatMinionKey(minion))) yield minion;
  for (const minion of changed.values()) if (minion !== undefined && isMember(ids, minion)) yield minion;
}

function isMember(ids: ReadonlySet<string>, { collections }: Minion): boolean {
  return collections.some((id) => ids.has(id));
}

function createNameTakenError(name: string, protection: string): ColonnadeError {
  const owner = `a minion under the protection ${protection}, and no minion outside it can have it`;
  return new ColonnadeError('conflict', `the certificate name ${name.split('/')[1]} belongs to ${owner}`);
}

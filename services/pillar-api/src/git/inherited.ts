// The inherited records that `render` needs. They end up in git, so they depend on the team's rights and
// not on the caller's.
import {
  collectionEnv,
  type EstateFileRecord,
  formatFileScope,
  getLookupName,
  type Rights,
  readOutline,
  TEAM_ENV_PREFIX,
  type Team,
} from '@colonnade/contracts';
import {
  getExplicitCollections,
  type MinionRecord,
  type PillarRecord,
  type RepositoryRecord,
} from '@colonnade/estate-store';
import { BASE_ENV, type CollectionTree } from '@colonnade/merge';
import { valuesEqualWithKeyOrder } from '@colonnade/value';
import { findReferenceTargets } from '../effects/reference-graph.ts';
import { indexCollections } from '../estate/collection-index.ts';
import type { Estate } from '../estate/estate.ts';
import { batchKeys } from '../estate/key-batches.ts';
import { createMergeAccess, type MergeAccess } from '../minions/merge-access.ts';
import { toCollectionFile, toPillarFileForm } from './file-form.ts';
import { findPillarScope, type OwnedEstate, type OwnedPillar, readOwnedEstate } from './owned-estate.ts';
import { encodeFileRecords } from './pull.ts';

/**
 * Returns the scopes that a team reads but its repository doesn't own, and the rules of those that it does, as JSON
 * lines. A minion's record lists the collections that keep the team from seeing its pillar.
 * @throws ColonnadeError `too_large` | `unavailable`
 */
export async function pullInheritedFiles(
  store: Estate['store'],
  repository: RepositoryRecord,
  team: Team,
): Promise<string[]> {
  const estate = await readOwnedEstate(store, repository);
  const collections = [...estate.collections.values()];
  const rights: Rights = {
    estateWide: new Set(),
    scoped: [],
    teams: [{ ...team, role: 'viewer', team: '' }],
  };
  const { tree } = indexCollections(collections);
  const access = await createMergeAccess(store, rights, tree);
  const { owned = [], inherited = [] } = Object.groupBy(
    collections.filter(({ id }) => access.canRead({ tgtType: 'collection', tgtId: id })),
    ({ id }) => (estate.isOwned({ kind: 'collection', id }) ? 'owned' : 'inherited'),
  );
  const scopes = new Set([
    BASE_ENV,
    ...team.uses.flatMap((entry) =>
      entry.startsWith(TEAM_ENV_PREFIX) ? entry.slice(TEAM_ENV_PREFIX.length) : [],
    ),
    ...inherited.map(({ id, owner }) => collectionEnv(id, owner)),
  ]);
  const pillars: OwnedPillar[] = [];
  for await (const pillarenv of batchKeys(scopes))
    for (const pillar of await store.pickPillars({ pillarenv })) {
      const scope = findPillarScope(pillar, estate);
      if (scope !== undefined && access.canRead(pillar) && readOutline(pillar.value)?.generated !== true)
        pillars.push({ scope, pillar });
    }
  const needs = await findLookupCollectionNeeds(store, access, tree, [
    ...estate.pillars.values(),
    ...pillars,
  ]);
  const records: EstateFileRecord[] = [
    ...inherited.map(toCollectionFile),
    ...owned
      .filter(({ rule }) => rule !== undefined)
      .map((collection) => toCollectionFile({ ...collection, name: collection.id, parentId: undefined })),
    ...listUnreadableMemberships(estate, access, needs),
    ...pillars.map(
      ({ scope, pillar }) =>
        ({ kind: 'pillar', scope, name: pillar.name, ...toPillarFileForm(pillar) }) as const,
    ),
  ];
  return await encodeFileRecords(records, estate.clock.tick);
}

type NeedsCollection = (minion: MinionRecord, collection: string) => boolean;

/**
 * A minion needs its `MASTER.secrets` if one of its pillars has, or refers to, the name of a pillar there that isn't a
 * lookup secret, or if a secret there overrides one of another shape in `base`. The files alone could then give it the
 * wrong value.
 */
async function findLookupCollectionNeeds(
  store: Estate['store'],
  { lookupCollections }: MergeAccess,
  tree: CollectionTree,
  pillars: readonly OwnedPillar[],
): Promise<NeedsCollection> {
  const dependentScopes = new Map<string, ReadonlySet<string>>();
  const inBase = new Map(
    pillars.filter(({ pillar }) => pillar.pillarenv === BASE_ENV).map(({ pillar }) => [pillar.name, pillar]),
  );
  const reshapesBase = (pillar: PillarRecord) => {
    const overridden = inBase.get(pillar.name);
    return (
      overridden !== undefined &&
      !valuesEqualWithKeyOrder(toPillarFileForm(overridden).form, toPillarFileForm(pillar).form)
    );
  };
  for (const id of lookupCollections) {
    const hidden = await store.pickPillars({ pillarenv: [collectionEnv(id, tree.get(id)?.owner)] });
    const names = new Set(
      hidden
        .filter((pillar) => getLookupName(pillar.name) === undefined || reshapesBase(pillar))
        .map(({ name }) => name),
    );
    if (names.size === 0) continue;
    const scopes = pillars
      .filter(({ pillar }) =>
        [pillar.name, ...((pillar.isSecret && findReferenceTargets(pillar)) || [])].some((name) =>
          names.has(name),
        ),
      )
      // Any minion can be rendered with any environment.
      .map(({ scope }) => (scope.kind === 'env' ? BASE_ENV : formatFileScope(scope)));
    dependentScopes.set(id, new Set(scopes));
  }
  return ({ master, id, collections }, collection) => {
    const dependent = dependentScopes.get(collection);
    if (dependent === undefined) return false;
    const branches = collections.flatMap((member) => (tree.get(member) ? tree.branch(member) : []));
    return [
      BASE_ENV,
      formatFileScope({ kind: 'minion', master, id }),
      ...branches.map((member) => formatFileScope({ kind: 'collection', id: member })),
    ].some((scope) => dependent.has(scope));
  };
}

function listUnreadableMemberships(
  estate: OwnedEstate,
  access: MergeAccess,
  needs: NeedsCollection,
): EstateFileRecord[] {
  const minions = [...estate.minions.values()];
  // A minion's own file can name a collection of lookup secrets, which must then exist, although it adds nothing.
  const named = new Set(minions.flatMap(getExplicitCollections)).intersection(access.lookupCollections);
  return [
    ...[...named].map((id) => ({ kind: 'collection', id, name: id }) as const),
    ...minions.flatMap((minion) => {
      const { master, id } = minion;
      const collections = minion.collections.filter(
        (collection) => access.listUnreadable([collection]).length > 0 || needs(minion, collection),
      );
      return collections.length === 0 ? [] : ({ kind: 'minion', master, id, collections } as const);
    }),
  ];
}

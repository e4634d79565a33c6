// The inherited records that `render` needs. They end up in git, so they depend on the team's rights and
// not on the caller's.
import {
  collectionEnv,
  type EstateFileRecord,
  type Rights,
  readOutline,
  TEAM_ENV_PREFIX,
  type Team,
} from '@colonnade/contracts';
import { getExplicitCollections, type RepositoryRecord } from '@colonnade/estate-store';
import { BASE_ENV } from '@colonnade/merge';
import { batchKeys } from '../effects/key-batches.ts';
import { indexCollections } from '../estate/collection-index.ts';
import type { Estate } from '../estate/estate.ts';
import { createMergeAccess, type MergeAccess } from '../minions/merge-access.ts';
import { toCollectionFile, toPillarFileForm } from './file-form.ts';
import { findPillarScope, type OwnedEstate, readOwnedEstate } from './owned-estate.ts';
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
  const access = await createMergeAccess(store, rights, indexCollections(collections).tree);
  const { owned = [], inherited = [] } = Object.groupBy(
    collections.filter(({ id }) => access.canRead({ tgtType: 'collection', tgtId: id })),
    ({ id }) => (estate.isOwned({ kind: 'collection', id }) ? 'owned' : 'inherited'),
  );
  const records: EstateFileRecord[] = [
    ...inherited.map(toCollectionFile),
    ...owned
      .filter(({ rule }) => rule !== undefined)
      .map((collection) => toCollectionFile({ ...collection, name: collection.id, parentId: undefined })),
    ...listUnreadableMemberships(estate, access),
  ];
  const scopes = new Set([
    BASE_ENV,
    ...team.uses.flatMap((entry) =>
      entry.startsWith(TEAM_ENV_PREFIX) ? entry.slice(TEAM_ENV_PREFIX.length) : [],
    ),
    ...inherited.map(({ id, owner }) => collectionEnv(id, owner)),
  ]);
  for await (const pillarenv of batchKeys(scopes))
    for (const pillar of await store.pickPillars({ pillarenv })) {
      const scope = findPillarScope(pillar, estate);
      if (scope !== undefined && access.canRead(pillar) && readOutline(pillar.value)?.generated !== true)
        records.push({ kind: 'pillar', scope, name: pillar.name, ...toPillarFileForm(pillar) });
    }
  return encodeFileRecords(records, estate.clock.tick);
}

function listUnreadableMemberships(estate: OwnedEstate, access: MergeAccess): EstateFileRecord[] {
  const minions = [...estate.minions.values()];
  // A minion's own file can name a collection of lookup secrets, which must then exist, although it adds nothing.
  const named = new Set(minions.flatMap(getExplicitCollections)).intersection(access.lookupCollections);
  return [
    ...[...named].map((id) => ({ kind: 'collection', id, name: id }) as const),
    ...minions.flatMap(({ master, id, collections: all }) => {
      const collections = all.filter((collection) => access.listUnreadable([collection]).length > 0);
      return collections.length === 0 ? [] : ({ kind: 'minion', master, id, collections } as const);
    }),
  ];
}

import {
  ColonnadeError,
  collectionEnv,
  type FileScope,
  formatFileScope,
  LIMITS,
  minionEnv,
  parseEnv,
  type RepositoryScope,
  ROOT_TGT_ID,
  readOutline,
  SERVICES_MASTER,
} from '@colonnade/contracts';
import {
  type Clock,
  type CollectionRecord,
  type EstateStore,
  type EstateView,
  findOwnedSince,
  type MasterRecord,
  type MinionRecord,
  type PillarAddress,
  type PillarRecord,
  type RepositoryOwnership,
  type RepositoryRecord,
  type SchemaRecord,
} from '@colonnade/estate-store';
import { getSchemaScope } from '../effects/read-schemas.ts';
import { batchKeys } from '../estate/key-batches.ts';
import { formatMinionKey } from '../minions/reach.ts';
import {
  createOwnershipCheck,
  listOwnedIds,
  listRepositoryScopes,
  type OwnedScope,
  ownsWholeEstate,
} from './ownership.ts';
import { readMatchingMinions } from './team-minions.ts';

/** A snapshot of the part of the estate that a repository owns. */
export type OwnedEstate = {
  clock: Clock;
  owns: readonly OwnedScope[];
  /** Whether this is a team's repository, which doesn't own its collections' rules. */
  isForTeam: boolean;
  /** Returns the tick at which the repository got a scope. For a team's repository, that is when any scope last changed. */
  getOwnedSince(scope: RepositoryScope): number;
  isOwned(scope: FileScope): boolean;
  /** All collections, including those that the repository does not own, ordered by ID. */
  collections: ReadonlyMap<string, CollectionRecord>;
  masters: ReadonlyMap<string, MasterRecord>;
  /** Keyed by `master/id`. */
  minions: ReadonlyMap<string, MinionRecord>;
  /** Keyed by ID. */
  schemas: ReadonlyMap<string, SchemaRecord>;
  /** Keyed by `toScopedPillarKey`. Excludes per-minion generated values. */
  pillars: ReadonlyMap<string, OwnedPillar>;
};

export type OwnedPillar = { scope: FileScope; pillar: PillarRecord };

export function toScopedPillarKey(scope: FileScope, name: string): string {
  return `${formatFileScope(scope)}\n${name}`;
}

/** @throws ColonnadeError `too_large` | `unavailable` */
export async function readOwnedEstate(
  store: Pick<EstateStore, 'openView'>,
  repository: RepositoryOwnership & Pick<RepositoryRecord, 'team'> = {
    owns: [{ kind: 'all' }],
    ownsSince: 0,
    scopeTicks: [{ kind: 'all', since: 0 }],
  },
): Promise<OwnedEstate> {
  const { ownsSince, team } = repository;
  const owns = listRepositoryScopes(repository);
  await using view = await store.openView();
  const indexById = <R extends { id: string }>(pages: (readonly R[])[]) =>
    new Map(pages.flat().map((record) => [record.id, record]));
  const collections = indexById(await Array.fromAsync(view.pages('collections')));
  const masters = indexById(await Array.fromAsync(view.pages('masters')));
  masters.delete(SERVICES_MASTER);
  const isOwned = createOwnershipCheck(owns, collections.values());
  const minions = new Map<string, MinionRecord>();
  if (ownsWholeEstate(owns) || listOwnedIds(owns, 'master').length > 0)
    for await (const page of view.pages('minions'))
      for (const minion of page)
        if (isOwned(toMinionScope(minion))) minions.set(formatMinionKey(minion), minion);
  for await (const minion of readMatchingMinions(view, team?.minions ?? [], [...masters.keys()]))
    minions.set(formatMinionKey(minion), minion);
  const schemaPages = await Array.fromAsync(view.pages('schemas'));
  const schemas = indexById(
    schemaPages.map((page) => page.filter((schema) => isOwned(getSchemaScope(schema)))),
  );
  const estate = {
    clock: view.clock,
    owns,
    isForTeam: team !== undefined,
    getOwnedSince: (scope: RepositoryScope) => findOwnedSince(repository, scope) ?? ownsSince,
    isOwned,
    collections,
    masters,
    minions,
    schemas,
  };
  return { ...estate, pillars: await readPillars(view, estate) };
}

export function toMinionScope({ master, id }: Pick<MinionRecord, 'master' | 'id'>): FileScope {
  return { kind: 'minion', master, id };
}

type Fleet = Omit<OwnedEstate, 'pillars'>;

async function readPillars(view: EstateView, fleet: Fleet): Promise<OwnedEstate['pillars']> {
  const pillars = new Map<string, OwnedPillar>();
  for await (const page of ownsWholeEstate(fleet.owns)
    ? view.pages('pillars')
    : readOwnedPillarPages(view, fleet)) {
    for (const pillar of page) {
      const scope = findPillarScope(pillar, fleet);
      if (scope !== undefined && readOutline(pillar.value)?.generated !== true)
        pillars.set(toScopedPillarKey(scope, pillar.name), { scope, pillar });
    }
    if (pillars.size > LIMITS.importRecords) throw createTooManyRecordsError();
  }
  return pillars;
}

async function* readOwnedPillarPages(view: EstateView, { owns, isOwned, collections, minions }: Fleet) {
  const scopes = [
    ...listOwnedIds(owns, 'env'),
    ...[...collections.values()]
      .filter(({ id }) => isOwned({ kind: 'collection', id }))
      .map(({ id, owner }) => collectionEnv(id, owner)),
    ...[...minions.values()].map(({ id, master }) => minionEnv(id, master)),
  ];
  for await (const pillarenv of batchKeys(scopes)) yield await view.pickPillars({ pillarenv });
}

/**
 * Returns undefined for a pillar that no file can hold: one that belongs to a task, or was adopted into a scope that
 * reaches no minion.
 */
export function findPillarScope(
  { tgtType, tgtId, pillarenv }: PillarAddress,
  fleet: Pick<Fleet, 'collections'>,
): FileScope | undefined {
  const env = parseEnv(pillarenv);
  if (env.kind === 'plain' && tgtType === 'root' && tgtId === ROOT_TGT_ID)
    return { kind: 'env', id: env.name };
  if (env.kind === 'minion' && tgtType === 'minion') return { kind: 'minion', master: env.master, id: tgtId };
  if (tgtType !== 'collection') return undefined;
  const isOwn = pillarenv === collectionEnv(tgtId, fleet.collections.get(tgtId)?.owner);
  return isOwn ? { kind: 'collection', id: tgtId } : undefined;
}

export function createTooManyRecordsError(): ColonnadeError {
  const reason = `these scopes have more than ${LIMITS.importRecords} records`;
  return new ColonnadeError('too_large', `${reason}; create a repository with fewer scopes`);
}

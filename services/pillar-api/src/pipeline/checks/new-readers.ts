// A secret's readers depend on the tree above its collection, and on which collection has that ID. A change can
// therefore give it new readers without moving its pillar, and then needs the same right as moving the pillar does.
import {
  type BranchLookup,
  ColonnadeError,
  collectionEnv,
  createBranchLookup,
  formatShortList,
  may,
  pillarAad,
  type TargetPlace,
} from '@colonnade/contracts';
import {
  type CollectionRecord,
  type EstateStore,
  type PillarDraft,
  type PillarVersion,
  parseProposedWrite,
} from '@colonnade/estate-store';
import { listSealedFields } from '@colonnade/value/outline';
import type { Principal } from '../../auth/authenticate.ts';
import { createPastTargetLocator } from '../../auth/past-targets.ts';
import { listSecretReaders, type SecretReader } from '../../auth/secret-readers.ts';
import { locateTask } from '../../auth/task-places.ts';
import { iterateRows } from '../../estate/estate.ts';
import {
  type ChangeEntryPoint,
  filterChangesByKind,
  type RecordChange,
} from '../../estate/pipeline-types.ts';
import { readOpenProposals } from '../../estate/stored-proposals.ts';
import { getSealedIdOutline } from '../../secrets/sealed-ids.ts';
import type { ChangeCheck, ChangeCheckDeps } from './check.ts';
import { listGeneratedNames } from './secret-placement.ts';
import { listMovedCollectionIds, readParentChange } from './tree-change.ts';

type Store = Pick<
  EstateStore,
  | ('getPillar' | 'getProposalContent' | 'getTask' | 'getToken' | 'readStates')
  | ('listCollections' | 'listDeleted' | 'listPillars' | 'listProposals')
  | ('listScopePids' | 'listTasks' | 'listTokens' | 'listVersions')
>;
export type NewReadersDeps = Pick<ChangeCheckDeps, 'listSignInRoles'> & { store: Store };
type Parents = ReadonlyMap<string, string | undefined>;
/** A version counts where it was stored, and a draft at today's target. */
type Secret = PillarVersion | PillarDraft;

/** It runs with the checks of minions, because only they see all the moves of an import or an apply together. */
export const newReadersCheck: ChangeCheck = {
  name: 'readers',
  finds: 'a secret that gains readers through someone who may not reveal it',
  reads: 'minions',
  async run(deps, { door, principal, records }) {
    if (principal !== undefined) await authorizeNewReaders(deps, principal, door, records);
    return [];
  },
};

/** @throws ColonnadeError `forbidden` */
export async function authorizeNewReaders(
  { store, listSignInRoles }: NewReadersDeps,
  principal: Principal,
  entryPoint: ChangeEntryPoint,
  records: readonly RecordChange[],
): Promise<void> {
  if (principal.access.estateWide.has('secret:reveal')) return;
  const movedIds = listMovedCollectionIds(records);
  const restores = await findRestoredSecrets(store, entryPoint, records);
  if (movedIds.length + restores.length === 0) return;
  const readers = listSecretReaders(principal.access, listSignInRoles(), await store.listTokens());
  if (readers.length === 0) return;

  const stored = await store.listCollections();
  const parents = await readParentChange(store, records);
  const before = createTreeView(store, parents.before);
  const after = createTreeView(store, parents.after);
  const leaks = async (candidates: readonly SecretReader[], from: Secret, to: Secret) => {
    if (await before.canReveal(principal, from)) return false;
    for (const reader of candidates)
      if ((await after.canReveal(reader, to)) && !(await before.canReveal(reader, from))) return true;
    return false;
  };

  for (const { source, restored } of restores)
    if (await leaks(readers, source, restored))
      throw createRefusal(
        `where ${restored.name} used to be, because ${restored.tgtId} has been deleted since, and restoring the secret would give it new readers`,
      );
  for (const id of movedIds) {
    const gainedIds = new Set(after.getBranch(id)).difference(new Set(before.getBranch(id)));
    const candidates = readers.filter(({ access }) =>
      [...access.scoped, ...access.teams].some((role) =>
        role.collections?.some((named) => gainedIds.has(named)),
      ),
    );
    if (candidates.length === 0) continue;
    const subtree = stored.filter((collection) => before.getBranch(collection.id).includes(id));
    for await (const secret of findCarriedSecrets(store, subtree))
      if (await leaks(candidates, secret, secret))
        throw createRefusal(
          `for the secrets of ${formatShortList(movedIds, 5)}, including earlier ones, because the move would give them new readers`,
        );
  }
}

/** Answers who may reveal a secret if the collections have these parents. */
function createTreeView(store: Store, parents: Parents) {
  const getBranch: BranchLookup = createBranchLookup(parents);
  const readStates = (async (table: 'collections', id: string) => {
    const states = await store.readStates(table, id);
    if (table !== 'collections' || !parents.has(id)) return states;
    // A collection that this change creates has no state yet, and is newer than every version.
    const current = states.find(({ end }) => end === undefined)?.record ?? { tick: Number.MAX_SAFE_INTEGER };
    const record = { ...current, parentId: parents.get(id) } as CollectionRecord;
    return [...states.filter(({ end }) => end !== undefined), { record, end: undefined }];
  }) as Store['readStates'];
  const locators = new Map<SecretReader, ReturnType<typeof createPastTargetLocator>>();
  async function locate(reader: SecretReader, secret: Secret): Promise<TargetPlace> {
    if (!('op' in secret)) return await locateTask(reader, secret);
    const locator = locators.get(reader) ?? createPastTargetLocator({ ...store, readStates }, reader);
    locators.set(reader, locator);
    return await locator.locateVersion(secret);
  }
  return {
    getBranch,
    canReveal: async (reader: SecretReader, secret: Secret) =>
      may(reader.access, 'secret:reveal', await locate(reader, secret), getBranch),
  };
}

function listSecretIds(pillar: Pick<PillarDraft, 'value' | 'isSecret'> | undefined): string[] {
  const outline = getSealedIdOutline(pillar);
  return [...listSealedFields(outline).map(({ id }) => id), ...listGeneratedNames(outline)];
}

/**
 * Pairs each pillar that gets a secret back with the last version that had it. Files can do that in an ordinary update.
 * A secret from another address is a move, which secret-placement.ts checks.
 */
async function findRestoredSecrets(
  store: Store,
  entryPoint: ChangeEntryPoint,
  records: readonly RecordChange[],
) {
  const restores: { source: PillarVersion; restored: PillarDraft }[] = [];
  for (const { before, after, isRestored } of filterChangesByKind(records, 'pillar')) {
    if (after === undefined || !(isRestored || entryPoint === 'git')) continue;
    const missingIds = new Set(listSecretIds(after)).difference(new Set(listSecretIds(before)));
    if (missingIds.size === 0) continue;
    for (const source of (await store.listVersions(after.pid)).toReversed()) {
      const foundIds = listSecretIds(source).filter((id) => missingIds.delete(id));
      if (foundIds.length > 0 && pillarAad(source) === pillarAad(after))
        restores.push({ source, restored: after });
    }
  }
  return restores;
}

/** Yields every secret whose readers may follow these collections, whether it is current, past or only proposed. */
async function* findCarriedSecrets(
  store: Store,
  collections: readonly CollectionRecord[],
): AsyncGenerator<Secret> {
  const hasSecret = (pillar: Secret) =>
    !('purged' in pillar && pillar.purged) && listSecretIds(pillar).length > 0;
  const pids = new Set<string>();
  for (const { id, owner } of collections)
    for (const pid of await store.listScopePids(collectionEnv(id, owner), 0)) pids.add(pid);
  // A deleted collection's history stays under its last parent.
  for await (const { pid, tgtType } of iterateRows((page) => store.listDeleted({}, page)))
    if (tgtType === 'collection') pids.add(pid);
  for (const pid of pids) yield* (await store.listVersions(pid)).filter(hasSecret);
  for await (const task of iterateRows((page) => store.listTasks({}, page))) {
    if (task.collections.length === 0) continue;
    for await (const pillar of iterateRows((page) =>
      store.listPillars({ tgtTypes: ['task'], tgtId: task.id }, page),
    ))
      if (hasSecret(pillar)) yield pillar;
  }
  for await (const pillar of readProposedPillars(store)) if (hasSecret(pillar)) yield pillar;
}

async function* readProposedPillars(store: Store): AsyncGenerator<PillarDraft> {
  for (const { id } of await readOpenProposals(store)) {
    const text = await store.getProposalContent(id);
    for (const mutation of text === undefined ? [] : parseProposedWrite(text).mutations) {
      if (mutation.kind === 'pillar.create') yield mutation.record;
      if (mutation.kind !== 'pillar.update') continue;
      const stored = await store.getPillar(mutation.pid);
      if (stored !== undefined) yield { ...stored, value: mutation.value, isSecret: mutation.isSecret };
    }
  }
}

function createRefusal(detail: string): ColonnadeError {
  return new ColonnadeError(
    'forbidden',
    `this needs the permission secret:reveal ${detail}. Ask someone who has it to make this change`,
    { reason: 'needs_right', details: { permission: 'secret:reveal', place: 'secret' } },
  );
}

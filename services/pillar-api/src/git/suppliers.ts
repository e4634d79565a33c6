// Finds out who supplied a stored secret. The history attributes an apply to its author, who may never have seen it.
import { isWholeSecret } from '@colonnade/contracts';
import type { EstateStore, PillarVersion } from '@colonnade/estate-store';
import type { Person } from '../auth/person.ts';
import { iterateProposals } from '../estate/stored-proposals.ts';
import { listSealedIds } from '../secrets/sealed-ids.ts';

type Store = Pick<EstateStore, 'listVersions' | 'listProposals' | 'wasApplied'>;

/** Takes a version and the ID of one of its secrets. Returns undefined if no proposal or version names a supplier. */
export type SecretSupplierLookup = (
  version: Pick<PillarVersion, 'pid' | 'tick'>,
  id: string,
) => Promise<Person | undefined>;

const MAX_VERSIONS_SEARCHED = 200;

export function createSecretSupplierLookup(store: Store): SecretSupplierLookup {
  let proposers: Map<string, Person> | undefined;
  return async ({ pid, tick }, id) => {
    proposers ??= await readProposers(store);
    const page = { after: tick + 1, limit: MAX_VERSIONS_SEARCHED, newestFirst: true };
    return (
      proposers.get(id) ?? (await traceSecret(store, proposers, await store.listVersions(pid, page), id))
    );
  };
}

/** Maps the ID of each proposed secret to the person who proposed it first. */
async function readProposers(store: Store): Promise<Map<string, Person>> {
  const proposers = new Map<string, Person>();
  for await (const { author, sealed } of iterateProposals(store))
    for (const { id } of sealed?.fields ?? []) proposers.set(id, author);
  return proposers;
}

/**
 * Follows a secret back to its proposal, or to the user who wrote it by hand. Sealing or splitting a stored value
 * doesn't count as writing it.
 * @param versions newest first
 */
async function traceSecret(
  store: Store,
  proposers: ReadonlyMap<string, Person>,
  versions: readonly PillarVersion[],
  id: string,
): Promise<Person | undefined> {
  const index = versions.findLastIndex(
    (version) => !version.purged && listSealedIds(version).some((sealed) => sealed.id === id),
  );
  const first = versions[index];
  const earlier = versions.slice(index + 1);
  if (first === undefined) return undefined;
  const previous = earlier[0]?.purged === false ? earlier[0] : undefined;
  // A move encrypts a whole secret again, which changes its ID.
  if (first.op === 'move' && previous !== undefined && isWholeSecret(first) && isWholeSecret(previous)) {
    const previousId = listSealedIds(previous)[0]?.id ?? '';
    return proposers.get(previousId) ?? (await traceSecret(store, proposers, earlier, previousId));
  }
  if (await store.wasApplied(first.tick)) return undefined;
  const isEdit =
    first.op === 'update' && previous !== undefined && (isWholeSecret(first) || !isWholeSecret(previous));
  return first.op === 'create' || isEdit
    ? { tokens: [{ id: '', sub: first.updatedBy, tick: 0 }] }
    : undefined;
}

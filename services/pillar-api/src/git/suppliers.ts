// Finds out who supplied a stored secret. The history attributes an apply to its author, who may never have seen it.
import { isWholeSecret } from '@colonnade/contracts';
import type { EstateStore, PillarVersion } from '@colonnade/estate-store';
import type { Person } from '../auth/person.ts';
import { everyProposal } from '../estate/stored-proposals.ts';
import { sealedIds } from '../secrets/sealed-ids.ts';

type Store = Pick<EstateStore, 'listVersions' | 'listProposals' | 'wasApplied'>;

/** Takes a version and the ID of one of its secrets. Returns undefined if neither a proposal nor the history tells. */
export type FindSupplier = (
  version: Pick<PillarVersion, 'pid' | 'tick'>,
  id: string,
) => Promise<Person | undefined>;

const VERSIONS_SEARCHED = 200;

export function createSupplierSearch(store: Store): FindSupplier {
  let proposers: Map<string, Person> | undefined;
  return async (version, id) => {
    proposers ??= await readProposers(store);
    return proposers.get(id) ?? (await findWriter(store, version, id));
  };
}

/** Maps the ID of each proposed secret to the person who proposed it first. */
async function readProposers(store: Store): Promise<Map<string, Person>> {
  const proposers = new Map<string, Person>();
  for await (const { author, sealed } of everyProposal(store))
    for (const { id } of sealed?.fields ?? []) proposers.set(id, author);
  return proposers;
}

/** Finds the user who wrote a secret by hand. Sealing, moving or splitting a stored value doesn't count. */
async function findWriter(
  store: Store,
  { pid, tick }: Parameters<FindSupplier>[0],
  id: string,
): Promise<Person | undefined> {
  const page = { after: tick + 1, limit: VERSIONS_SEARCHED, newestFirst: true };
  const versions = await store.listVersions(pid, page);
  const at = versions.findLastIndex((one) => !one.purged && sealedIds(one).some((it) => it.id === id));
  const [first, previous] = [versions[at], versions[at + 1]];
  if (first === undefined || (await store.wasApplied(first.tick))) return undefined;
  const isEdit =
    first.op === 'update' && previous?.purged === false && (isWholeSecret(first) || !isWholeSecret(previous));
  return first.op === 'create' || isEdit
    ? { tokens: [{ id: '', sub: first.updatedBy, tick: 0 }] }
    : undefined;
}

// Reads the records that could carry a pillar to a minion. The merge decides which of them do.
import { getLookupName, parseLookupPillarName, readOutline } from '@colonnade/contracts';
import type { EstateStore, PillarRecord, TaskRecord } from '@colonnade/estate-store';
import {
  type DeliveryWay,
  listReferencedNames,
  listRequestableRecords,
  listSecretSourceNames,
  resolveLookup,
  withReferencedRecords,
} from '@colonnade/merge';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import { iterateRows } from '../estate/estate.ts';
import { listPillarSecrets } from '../exposure/secrets.ts';

/** `through` is the pillar that the minion gets or looks up. */
export type Delivery = { way: DeliveryWay; through: PillarRecord };

export type Carriers = {
  /** The pillar, and those that refer to it or share its name, by pillarenv. */
  byScope: ReadonlyMap<string, readonly PillarRecord[]>;
  /** The tasks that own any of them. */
  tasks: ReadonlyMap<string, TaskRecord>;
  /** Returns the ways in which a minion that may merge these scopes obtains the pillar: at most one of each kind. */
  findDeliveries(scopes: readonly string[], masterEnvs: readonly string[]): Delivery[];
};

type Deps = { store: Pick<EstateStore, 'getTask' | 'listOutlines'>; references: ReferenceCache };

export async function readCarriers(deps: Deps, pillar: PillarRecord): Promise<Carriers> {
  const carriers = [pillar, ...(await readRelatives(deps, pillar))];
  const byScope = Map.groupBy(carriers, ({ pillarenv }) => pillarenv);
  const tasks = new Map<string, TaskRecord>();
  for (const id of new Set(carriers.flatMap(({ tgtType, tgtId }) => (tgtType === 'task' ? tgtId : [])))) {
    const task = await deps.store.getTask(id);
    if (task !== undefined) tasks.set(id, task);
  }
  const listNames = holdsSecret(pillar) ? listSecretSourceNames : listReferencedNames;
  return {
    byScope,
    tasks,
    findDeliveries(scopes, masterEnvs) {
      if (!scopes.includes(pillar.pillarenv)) return [];
      // The pillar comes first, so that a direct delivery is preferred.
      const records = [...new Set([pillar, ...scopes.flatMap((scope) => byScope.get(scope) ?? [])])];
      const byName = Map.groupBy(records, ({ name }) => name);
      const carries = (record: PillarRecord) =>
        withReferencedRecords([record], (name) => byName.get(name) ?? [], listNames).has(pillar);
      const requestable = listRequestableRecords(records).filter(([record]) => isServed(record, masterEnvs));
      return (['pillar', 'lookup'] as const).flatMap((way) => {
        const [through] = requestable.find(([record, other]) => other === way && carries(record)) ?? [];
        return through === undefined ? [] : [{ way, through }];
      });
    },
  };
}

/** An environment's value is served only by the masters that list the environment. */
function isServed(record: PillarRecord, masterEnvs: readonly string[]): boolean {
  const lookup = parseLookupPillarName(record.name);
  return lookup?.env === undefined || resolveLookup(lookup, [[record]], masterEnvs).kind !== 'unknown_env';
}

/** Whether a pillar has encrypted content of its own. One with only references is stored as a secret too. */
export function holdsSecret(pillar: PillarRecord): boolean {
  return listPillarSecrets(pillar).length > 0;
}

async function readRelatives({ store, references }: Deps, target: PillarRecord): Promise<PillarRecord[]> {
  const hasLookupName = getLookupName(target.name) !== undefined;
  const { hidden = false, generated = false } = readOutline(target.value) ?? {};
  // The graph doesn't link a recipe to each minion's value.
  const isReferredTo = generated || (await references()).referrers.has(target.name);
  const mayJoinLookup = hasLookupName && !hidden;
  if (!isReferredTo && !mayJoinLookup) return [];
  const listNames = holdsSecret(target) ? listSecretSourceNames : listReferencedNames;
  const referrers = new Map<string, PillarRecord[]>();
  const relatives = new Set<PillarRecord>();
  const outlines = iterateRows((page) => store.listOutlines(page));
  for await (const pillar of outlines) {
    if (pillar.pid === target.pid) continue;
    if (mayJoinLookup && pillar.name === target.name) relatives.add(pillar);
    for (const name of listReferencedNames(pillar).length > 0 ? listNames(pillar) : []) {
      if (!referrers.has(name)) referrers.set(name, []);
      referrers.get(name)?.push(pillar);
    }
  }
  // This follows the references backward.
  const chain = withReferencedRecords(
    [target],
    (name) => referrers.get(name) ?? [],
    ({ name }) => [name],
  );
  return [...relatives.union(chain)].filter((pillar) => pillar !== target);
}

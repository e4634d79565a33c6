// Plans the merge of a service's pillars. Nothing is decrypted here.
import { hash } from 'node:crypto';
import { ColonnadeError, SERVICES_MASTER } from '@colonnade/contracts';
import type { Clock, EstateStore } from '@colonnade/estate-store';
import {
  AUTO_ENV,
  dropUnreferencedHiddenKeys,
  type LayeredPillarKey,
  listServiceScopes,
  planMerge,
  toLayeredPillarKeys,
  withAncestors,
} from '@colonnade/merge';
import type { ServiceCollections } from '../auth/reading-keys.ts';
import { indexCollections } from '../estate/collection-index.ts';
import { readClockAndChangedKeys, readPartialSnapshot } from '../estate/read-snapshot.ts';
import { mayAffect, type WatchedService } from './scope-watcher.ts';

const MAX_ATTEMPTS = 10;
const MAX_CACHED_PLANS = 20_000;

type Store = Pick<EstateStore, 'snapshot' | 'listCollections'>;
type Keys = readonly LayeredPillarKey[];
type Summary = { clock: Clock; service: WatchedService; access: ServiceCollections; etag: string };

/** `keys` is undefined if the caller already has this ETag. */
export type ServicePlan = Summary & { keys: Keys | undefined };

type PlanRequest = {
  service: string;
  knownEtags: readonly string[];
  /** Runs before the merge, whose errors name pillars. */
  authorize(access: ServiceCollections): void;
};

/**
 * Returns a function that reads a service's memberships and pillars as they are at one moment. It remembers the last
 * ETag, so a caller who has it costs only a look at the store's list of changes. The pillars aren't kept, because a
 * rewrap replaces their ciphertexts without appearing in that list.
 * @throws ColonnadeError `unavailable`, `value_invalid` if the merge options are malformed, or what `authorize` throws
 */
export function createServicePlanner(store: Store): (request: PlanRequest) => Promise<ServicePlan> {
  const summaries = new Map<string, Summary>();
  const confirmUnchanged = async ({ service, knownEtags, authorize }: PlanRequest) => {
    const summary = summaries.get(service);
    if (summary === undefined || !knownEtags.includes(summary.etag)) return undefined;
    const { clock, changed } = await readClockAndChangedKeys(store, summary.clock);
    if (mayAffect(changed, summary.service)) return undefined;
    authorize(summary.access);
    return { ...summary, clock, keys: undefined };
  };
  return async (request) => {
    const { keys, ...summary } = (await confirmUnchanged(request)) ?? (await readPlan(store, request));
    if (summaries.size >= MAX_CACHED_PLANS) summaries.clear();
    summaries.set(request.service, summary);
    return { ...summary, keys: request.knownEtags.includes(summary.etag) ? undefined : keys };
  };
}

async function readPlan(
  store: Store,
  { service: id, authorize }: PlanRequest,
): Promise<Summary & { keys: Keys }> {
  const key = `${SERVICES_MASTER}/${id}` as const;
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    const first = await readPartialSnapshot(store, { minions: [{ master: SERVICES_MASTER, id }] });
    const member = first.minions.get(key);
    // Unlike a snapshot, this reuses the list until a collection changes.
    const { tree } = indexCollections(await store.listCollections());
    const collections = member?.collections ?? [];
    if (collections.some((collection) => tree.get(collection) === undefined)) continue;
    const scopes = listServiceScopes({ id, collections }, tree);
    const {
      clock,
      changed,
      scopes: pillars,
    } = await readPartialSnapshot(store, { since: first.clock, scopes });
    if (changed === 'all' || changed.includes('collections') || changed.includes(`minion:${key}`)) continue;
    const access = toServiceCollections(withAncestors(collections, tree).map(tree.branch));
    authorize(access);
    const plan = planMerge(
      {
        master: () => undefined,
        minion: () => member,
        inventory: () => undefined,
        task: () => undefined,
        tree: () => tree,
        scope: (scope) => pillars.get(scope) ?? [],
      },
      { master: SERVICES_MASTER, minionId: id, pillarenv: AUTO_ENV, tokenId: undefined },
      'entitled',
    );
    const keys = plan.kind === 'merged' ? dropUnreferencedHiddenKeys(toLayeredPillarKeys(plan.merged)) : [];
    return { clock, service: { id, collections, scopes }, access, keys, etag: buildPillarsEtag(clock, keys) };
  }
  throw new ColonnadeError('unavailable', "the service's collections keep changing: try again");
}

/** Keeps only these branches, so that a cached plan doesn't keep the whole tree in memory. */
function toServiceCollections(branches: readonly (readonly string[])[]): ServiceCollections {
  const byId = new Map(branches.map((branch) => [branch.at(-1) ?? '', branch]));
  return { collections: [...byId.keys()], getBranch: (id) => byId.get(id) ?? [id] };
}

/** Covers the versions that make up the answer, and no values, so it can't confirm a guess of a secret. */
function buildPillarsEtag({ incarnation }: Clock, keys: Keys): string {
  const versions = keys.map(({ name, strategy, layers }) => [
    name,
    strategy,
    layers.map(({ pid, tick }) => [pid, tick]),
  ]);
  return `"${hash('sha256', JSON.stringify([incarnation, versions])).slice(0, 32)}"`;
}

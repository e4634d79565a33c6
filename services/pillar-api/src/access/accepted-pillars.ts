// While the hooks hold a change back, a minion gets its last accepted pillar, which may have a secret that it has lost.
import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  hasEncMarker,
  hooksGetMinionPolicyStatus,
  remainingMs,
  type SecretSources,
  withNewDeadline,
} from '@colonnade/contracts';
import {
  type MasterRecord,
  type MinionRecord,
  type PillarRecord,
  readHasVetoHook,
  servesGenerations,
} from '@colonnade/estate-store';
import {
  getDeliveryWay,
  listReferencedNames,
  listSecretSourceNames,
  withReferencedRecords,
} from '@colonnade/merge';
import { type Estate, iterateRows } from '../estate/estate.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { readClock } from '../minions/states/record.ts';
import { holdsSecret } from './carriers.ts';

type Deps = { store: Estate['store']; bus: Pick<Bus, 'request'>; call: CallContext };

type AcceptedHolders = {
  /** `isCertain` is false for a rejected minion whose accepted pillar was not read. */
  holders: { minion: MinionRecord; isCertain: boolean }[];
  /** False if a minion with a change that the hooks haven't judged yet may be missing. */
  isComplete: boolean;
};

/** hook-runner reads two files for each minion. */
const MAX_READS = 500;
const CONCURRENT_READS = 20;
const MAX_REJECTED = 1_000_000;

/**
 * Finds the minions whose accepted pillar has any version of a pillar.
 * @param listed the keys of the minions that get it anyway
 */
export async function findAcceptedHolders(
  deps: Deps,
  masters: readonly MasterRecord[],
  pillar: PillarRecord,
  listed: ReadonlySet<string>,
): Promise<AcceptedHolders> {
  const candidates = await listCandidates(deps.store, masters, listed);
  if (candidates.length === 0) return { holders: [], isComplete: true };
  const versions = [pillar, ...(await deps.store.listVersions(pillar.pid))];
  const names = [...new Set(versions.map(({ name }) => name))];
  const call = withNewDeadline(remainingMs(deps.call) / 2, deps.call);
  const verdicts = new Map<MinionRecord, boolean>();
  const read = async ({ minion }: (typeof candidates)[number]) => {
    const request = { master: minion.master, minion_id: minion.id, sources_with: names };
    const { sources = [] } = await deps.bus.request(hooksGetMinionPolicyStatus, request, call);
    verdicts.set(minion, deliversVersion(sources, pillar, versions));
  };
  // A generation doesn't record where its plain values come from.
  const readCount = pillar.isSecret ? Math.min(candidates.length, MAX_READS) : 0;
  try {
    for (let offset = 0; offset < readCount; offset += CONCURRENT_READS)
      await Promise.all(candidates.slice(offset, offset + CONCURRENT_READS).map(read));
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
  }
  return {
    holders: candidates
      .filter(({ minion, isRejected }) => verdicts.get(minion) ?? isRejected)
      .map(({ minion }) => ({ minion, isCertain: verdicts.has(minion) })),
    isComplete: verdicts.size === candidates.length,
  };
}

/** Lists the unlisted minions of the masters that serve generations: the rejected ones first, then the latest to change. */
async function listCandidates(
  store: Deps['store'],
  masters: readonly MasterRecord[],
  listed: ReadonlySet<string>,
) {
  const hasVetoHook = await readHasVetoHook(store);
  const minions: MinionRecord[] = [];
  for (const { id: master } of masters.filter((record) => servesGenerations(record, hasVetoHook))) {
    const rows = iterateRows((page) => store.listMinions({ master }, page));
    for await (const minion of rows) if (!listed.has(formatMinionKey(minion))) minions.push(minion);
  }
  if (minions.length === 0) return [];
  const { incarnation } = await readClock(store);
  const states = await store.findMinionStates(incarnation, { isRejected: true }, MAX_REJECTED);
  const rejected = new Set(states.map(formatMinionKey));
  return minions
    .map((minion) => ({ minion, isRejected: rejected.has(formatMinionKey(minion)) }))
    .sort((a, b) => Number(b.isRejected) - Number(a.isRejected) || b.minion.tick - a.minion.tick);
}

function deliversVersion(
  sources: SecretSources,
  pillar: PillarRecord,
  versions: readonly PillarRecord[],
): boolean {
  const keys = sources.map(({ name, layers }) => ({
    name,
    layers: layers.map(({ pillarenv, value }) => ({
      ...pillar,
      name,
      pillarenv,
      value,
      isSecret: hasEncMarker(value),
    })),
  }));
  const byName = new Map(keys.map(({ name, layers }) => [name, layers]));
  // Lookups are always live.
  const delivered = withReferencedRecords(
    keys.filter((key) => getDeliveryWay(key) === 'pillar').flatMap(({ layers }) => layers),
    (name) => byName.get(name) ?? [],
    holdsSecret(pillar) ? listSecretSourceNames : listReferencedNames,
  );
  return [...delivered].some((record) =>
    versions.some(({ name, pillarenv }) => name === record.name && pillarenv === record.pillarenv),
  );
}

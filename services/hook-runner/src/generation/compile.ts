import type { Bus } from '@colonnade/bus';
import {
  type AffectedMinionInfo,
  type AffectedTarget,
  ColonnadeError,
  type ErrorCode,
  estateListAffectedMinions,
  estateTotals,
  LIMITS,
  mergerCompile,
  startCall,
} from '@colonnade/contracts';
import type { CompiledPillar } from '@colonnade/policies/text';
import type { z } from 'zod';
import { forEachConcurrently } from '../for-each.ts';
import { formatMinionName } from '../store/touched-targets.ts';

type Requester = Pick<Bus, 'request'>;
/** `clock` is the estate's clock at compile time. It is absent if no merger answered. */
export type CompiledMinion = {
  minion: AffectedMinionInfo;
  result: CompiledPillar | ColonnadeError;
  clock?: number;
};

const BUDGET_MS = 10_000;
/** A long timeout, because no client is waiting for these requests and a merger serves its masters first. */
const COMPILE_BUDGET_MS = 20_000;
/** A merger compiles a batch without a break, to keep to one snapshot, and its masters' requests wait meanwhile. */
const BATCH_MINIONS = LIMITS.compileMinions / 2;
/** Maximum requests in flight. The queue group spreads them across the mergers. */
const CONCURRENCY = 4;
const TOTALS_BUDGET_MS = 2000;
/** Later changes wait while `mayTouchMinions` asks, and a needless generation does no harm, so it gives up early. */
const PROBE_BUDGET_MS = 2000;
const MAX_PROBES = 64;

/** Returns the size of the estate, or undefined on failure, since only the log needs it. */
export function fetchEstateTotals(bus: Requester) {
  return bus.request(estateTotals, {}, startCall(TOTALS_BUDGET_MS)).catch(() => undefined);
}

/**
 * Resolves `touched` to a list of distinct minions.
 * @throws ColonnadeError `unavailable`
 */
export async function findTouchedMinions(
  bus: Requester,
  touched: readonly AffectedTarget[],
): Promise<AffectedMinionInfo[]> {
  const minionsByName = new Map<string, AffectedMinionInfo>();
  const list = async (target: AffectedTarget) => {
    let after: string | undefined;
    do {
      const cursor = after === undefined ? {} : { after };
      const request = { touched: target, limit: LIMITS.pageRows, ...cursor };
      const page = await bus.request(estateListAffectedMinions, request, startCall(BUDGET_MS));
      for (const minion of page.minions) minionsByName.set(formatMinionName(minion), minion);
      after = page.next;
    } while (after !== undefined);
  };
  // An import can touch thousands of minions individually.
  await forEachConcurrently(combineTargets(touched), CONCURRENCY, (target) =>
    list(target).catch((error) => {
      // hook-runner is upgraded first, so pillar-api may not know this kind yet.
      if (target.kind !== 'users' || !(error instanceof ColonnadeError) || error.code !== 'bad_request')
        throw error;
      return list(toWholeScope(target.collection));
    }),
  );
  return [...minionsByName.values()];
}

/**
 * Returns false only if pillar-api confirms that `touched` has no minions. That can't go stale, because a minion that
 * joins or leaves a scope has an event of its own.
 */
export async function mayTouchMinions(bus: Requester, touched: readonly AffectedTarget[]): Promise<boolean> {
  const targets = new Map(combineTargets(touched).map((target) => [JSON.stringify(target), target]));
  if (targets.size > MAX_PROBES || touched.some(({ kind }) => kind === 'minion')) return true;
  const call = startCall(PROBE_BUDGET_MS);
  try {
    for (const target of targets.values()) {
      let page = await bus.request(estateListAffectedMinions, { touched: target, limit: 1 }, call);
      while (page.minions.length === 0 && page.next !== undefined) {
        const request = { touched: target, limit: LIMITS.pageRows, after: page.next };
        page = await bus.request(estateListAffectedMinions, request, call);
      }
      if (page.minions.length > 0) return true;
    }
    return false;
  } catch {
    return true;
  }
}

/** Asks once for the users of all the secrets of a scope, or for all of its minions if very many have changed. */
function combineTargets(touched: readonly AffectedTarget[]): AffectedTarget[] {
  if (touched.some(({ kind }) => kind === 'all')) return [{ kind: 'all' }];
  const byScope = Map.groupBy(
    touched.filter((target) => target.kind === 'users'),
    ({ collection }) => collection,
  );
  const combined = Array.from(byScope, ([collection, targets]): AffectedTarget => {
    const changes = targets.flatMap((target) => target.changes);
    if (changes.length > LIMITS.pageRows) return toWholeScope(collection);
    return { kind: 'users', ...(collection !== undefined && { collection }), changes };
  });
  return [...touched.filter(({ kind }) => kind !== 'users'), ...combined];
}

const toWholeScope = (id: string | undefined): AffectedTarget =>
  id === undefined ? { kind: 'all' } : { kind: 'collection', id };

/**
 * Compiles minions across the mergers and passes each batch of results to `onBatch`. A minion's error is a result, and
 * is never thrown. If `onBatch` throws, the error is rethrown once the requests in flight have finished.
 * @param fresh read from the store, ignoring the mergers' caches
 */
export async function compileMinions(
  bus: Requester,
  minions: readonly AffectedMinionInfo[],
  onBatch: (compiled: readonly CompiledMinion[]) => Promise<void>,
  signal: AbortSignal,
  fresh = false,
): Promise<void> {
  const batches: (readonly AffectedMinionInfo[])[] = [];
  for (let i = 0; i < minions.length; i += BATCH_MINIONS) {
    batches.push(minions.slice(i, i + BATCH_MINIONS));
  }
  await forEachConcurrently(batches, CONCURRENCY, (batch) =>
    compileBatch(bus, batch, onBatch, signal, fresh),
  );
}

/**
 * A merger returns results in order for as many minions as fit in one message, so keep requesting the remaining ones.
 */
async function compileBatch(
  bus: Requester,
  minions: readonly AffectedMinionInfo[],
  onBatch: (compiled: readonly CompiledMinion[]) => Promise<void>,
  signal: AbortSignal,
  fresh: boolean,
): Promise<void> {
  for (let rest = minions; rest.length > 0 && !signal.aborted;) {
    const results = await requestCompile(bus, rest, fresh);
    await onBatch(results);
    rest = rest.slice(results.length);
  }
}

/** @returns results for the first one or more of `minions`. If the request fails, every minion gets the error. */
async function requestCompile(
  bus: Requester,
  minions: readonly AffectedMinionInfo[],
  fresh: boolean,
): Promise<CompiledMinion[]> {
  const minionRefs = minions.map(({ master, id }) => ({ master, minion_id: id }));
  const request = fresh ? { minions: minionRefs, fresh } : { minions: minionRefs };
  try {
    const { items, clock } = await bus.request(mergerCompile, request, startCall(COMPILE_BUDGET_MS));
    if (items.length === 0) throw new ColonnadeError('internal', 'pillar-merger returned no results');
    return minions
      .slice(0, items.length)
      .map((minion, i) => ({ minion, result: toCompileResult(items[i]), clock }));
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    return minions.map((minion) => ({ minion, result: error }));
  }
}

type CompileItem = z.output<typeof mergerCompile.response>['items'][number];

function toCompileResult(item: CompileItem | undefined): CompiledMinion['result'] {
  if (item?.ok) return item.result;
  const { code = 'internal', message = 'pillar-merger returned no result for this minion' } =
    item?.error ?? {};
  return new ColonnadeError(code as ErrorCode, message);
}

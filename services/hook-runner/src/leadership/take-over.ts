import type { Bus } from '@colonnade/bus';
import { HOOK_HISTORY_STREAM } from '@colonnade/contracts';
import type { ExtendedDateGuard } from '@colonnade/service-kit/date-guard';
import type { HookRunnerConfig } from '../config.ts';
import { forEachConcurrently } from '../for-each.ts';
import { packPolicy } from '../generation/packed-policy.ts';
import { getPolicyFolders, listMinionFolders, repairInterruptedSwap } from '../generation/policy-folders.ts';
import { forgetPosition } from '../missed-changes.ts';
import { queueRefresh } from '../refresh-queue.ts';
import type { RunStore } from '../store/run-store.ts';
import { formatMinionName } from '../store/touched-targets.ts';
import type { Telemetry } from '../telemetry.ts';
import { type HistoryCopier, staleReadError, startHistoryCopier, trackChanges } from './history-copy.ts';
import type { LeaseClaim } from './standby.ts';

const FOLDER_CONCURRENCY = 8;

type Deps = {
  config: Pick<HookRunnerConfig, 'stateDir' | 'failover' | 'isFailoverOptional' | 'refreshKeepMs'>;
  bus: Bus;
  store: RunStore;
  dateGuard: ExtendedDateGuard;
  telemetry: Telemetry;
};

/**
 * Prepares the state folder for leading under a claimed lease, and starts copying it.
 * @param stopWaiting aborts every wait for the copy
 */
export async function takeOver(
  deps: Deps,
  claim: LeaseClaim,
  stopWaiting: AbortSignal,
): Promise<HistoryCopier> {
  const { config, bus, store } = deps;
  const { lease, replica } = claim;
  const { maxBytes, messages } = await bus.readStreamBounds(HOOK_HISTORY_STREAM);
  if (replica !== undefined) {
    while (await replica.advance(replica.hasPolicies)) await lease.renewIfDue();
    if (replica.position() < lease.claimSeq) throw staleReadError();
    await requeueRefreshes(deps);
    await forgetPosition(config.stateDir);
    store.lineage.promote(claim.folder);
  }
  // The stream is new and contains only the lease, so copy the whole history.
  if (claim.isFirst && messages === 1) store.rows.untrack();
  store.lineage.recordLeased();
  await trackChanges({ ...deps, lease });
  const failoverMode = config.isFailoverOptional ? 'optional' : 'required';
  const failover = config.failover === undefined ? 'off' : failoverMode;
  const copy = startHistoryCopier({ ...deps, lease }, { maxBytes, failover, stopWaiting });
  store.attach(copy);
  return copy;
}

/**
 * Shares the active policies through the stream if failover is configured, and withdraws them otherwise. Standbys take
 * over only when the lease says that the stream has the policies.
 */
export async function sharePoliciesWithStandbys(
  { config, store, telemetry }: Deps,
  claim: LeaseClaim,
): Promise<void> {
  if (claim.hasPolicies) return;
  const { shared } = store.generations;
  shared.restart();
  if (config.failover === undefined) return;
  let tooLargeCount = 0;
  let unreadableCount = 0;
  await forEachConcurrently(await listMinionFolders(config.stateDir), FOLDER_CONCURRENCY, async (minion) => {
    if (!shared.isEnabled()) return;
    const folders = getPolicyFolders(config.stateDir, minion.master, minion.id);
    const packed = await repairInterruptedSwap(folders)
      .then(() => packPolicy(folders.current))
      .catch((error) => {
        unreadableCount += 1;
        telemetry.policiesNotRead(formatMinionName(minion), error);
        return undefined;
      });
    if (packed !== undefined) tooLargeCount += shared.accept([{ minion, packed }], 'unsynced').length;
  });
  if (tooLargeCount > 0) telemetry.policiesNotShared(tooLargeCount);
  if (tooLargeCount > 0 || unreadableCount > 0) return;
  await store.waitUntilCopied();
  if (shared.isEnabled()) claim.lease.amend({ has_policies: true });
}

/** Rebuilds the refresh queue, whose files were on the previous leader's host. */
async function requeueRefreshes({ config, store, dateGuard }: Deps): Promise<void> {
  const since = new Date(dateGuard.earliestNowMs() - config.refreshKeepMs).toISOString();
  for (const { id, updated } of store.generations.listUnrefreshed(since))
    await queueRefresh(config.stateDir, id, updated);
}

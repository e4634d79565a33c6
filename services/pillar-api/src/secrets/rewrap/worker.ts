import type { Auditor } from '@colonnade/audit';
import { type CallContext, ColonnadeError, startCall, toColonnadeError } from '@colonnade/contracts';
import type { EstateStore, RewrapProgress } from '@colonnade/estate-store';
import type { JobRoundContext } from '@colonnade/service-kit/jobs';
import type { KmsClient } from '../../kms/kms.ts';
import type { Telemetry } from '../../telemetry.ts';
import {
  countValuesToRewrap,
  findPendingVersion,
  getActiveKid,
  isEncryptionKey,
  isRewrapDue,
  type KmsKey,
  listBarredKids,
  listKidsToRewrap,
  requireKmsKey,
} from './key-versions.ts';
import { rewrapAll } from './run.ts';

export type RewrapSettings = {
  /** The maximum number of values to rewrap per second. */
  perSecond: number;
  /** The interval between searches for values to rewrap. If it is 0, rewrapping runs only on request. */
  runMs: number;
};

export type RewrapStatus = {
  key: KmsKey;
  kid: string;
  left: number;
  pending: KmsKey['versions'][number] | undefined;
  run: RewrapProgress | undefined;
};

/** Moves stored values to the active key version. During a rotation, a run waits for the new version. */
export type RewrapWorker = {
  /**
   * Whether a run was requested, was left unfinished, or is due on schedule.
   * @throws the same errors as `status`
   */
  isDue(): Promise<boolean>;
  /** Runs one round of the job. Call it after `isDue`, while holding the lease. */
  run(round: JobRoundContext): Promise<void>;
  /**
   * Reads the current status, uncached.
   * @throws ColonnadeError `not_found`, `kms_unavailable`, `unavailable`
   */
  status(name: string, call: CallContext): Promise<RewrapStatus>;
  /**
   * Requests a run without waiting for it. A run already in progress is left alone.
   * @throws the same errors as `status`
   */
  start(name: string, requestedBy: string, call: CallContext): Promise<RewrapStatus>;
};

const BUDGET_MS = 10_000;

type Deps = {
  store: Pick<
    EstateStore,
    | 'countKeyUse'
    | 'listSealed'
    | 'swapSealed'
    | 'readRewrap'
    | 'writeRewrap'
    | 'readClosedKids'
    | 'closeKids'
  >;
  kms: Pick<KmsClient, 'rewrap' | 'check' | 'listKeys'>;
  auditor: Auditor;
  telemetry: Pick<
    Telemetry,
    'rewrapped' | 'rewrapValueFailed' | 'rewrapEnded' | 'rewrapLeft' | 'barredKeyInUse'
  >;
  wake(): void;
  /** Updates the copies of secrets outside the store. If it throws, the run stays unfinished and is retried. */
  refreshCopies?(): Promise<void>;
};

export function createRewrapWorker(settings: RewrapSettings, deps: Deps): RewrapWorker {
  const { store } = deps;
  let lastCheckMs = Number.NEGATIVE_INFINITY;
  /** The key that `isDue` has found for the next round. */
  let dueKey: KmsKey | undefined;

  const status = async (name: string, call: CallContext): Promise<RewrapStatus> => {
    const key = requireKmsKey(await deps.kms.listKeys(call), name);
    if (!isEncryptionKey(key))
      throw new ColonnadeError(
        'not_found',
        `the key ${name} is used only for signing: there is nothing to rewrap`,
      );
    const kid = getActiveKid(key) ?? '';
    const pending = findPendingVersion(key, Date.now());
    const usageByKid = await store.countKeyUse();
    const left =
      countValuesToRewrap(key, usageByKid) + (pending === undefined ? 0 : (usageByKid.get(kid) ?? 0));
    return { key, kid, left, pending, run: await store.readRewrap() };
  };
  return {
    async isDue() {
      const run = await store.readRewrap();
      const isRequested = run !== undefined && run.finishedAtMs === undefined;
      const isScheduled = settings.runMs > 0 && performance.now() - lastCheckMs >= settings.runMs;
      if (!isRequested && !isScheduled) return false;
      lastCheckMs = performance.now();
      dueKey = await readSettledKey(deps.kms);
      return dueKey !== undefined;
    },
    async run(round) {
      if (dueKey === undefined) return;
      try {
        await closeBarredKids(dueKey, deps);
        await rewrapIfDue(dueKey, await store.readRewrap(), { ...settings, ...deps, ...round });
      } catch (error) {
        // A conflict means that another process has taken over.
        if (toColonnadeError(error).code !== 'conflict') throw error;
      }
    },
    status,
    async start(name, requestedBy, call) {
      const currentStatus = await status(name, call);
      if (currentStatus.run !== undefined && currentStatus.run.finishedAtMs === undefined)
        return currentStatus;
      const run = createRun(currentStatus.key, requestedBy, currentStatus.left);
      await store.writeRewrap(run);
      deps.wake();
      return { ...currentStatus, run };
    },
  };
}

/** Returns the key that encrypts values, unless it is being rotated. */
async function readSettledKey(kms: Deps['kms']): Promise<KmsKey | undefined> {
  const key = (await kms.listKeys(startCall(BUDGET_MS))).find(isEncryptionKey);
  return key && findPendingVersion(key, Date.now()) === undefined ? key : undefined;
}

/**
 * Marks the barred key versions in the store again, because a restored store is missing any that were barred after its
 * backup.
 */
async function closeBarredKids(
  key: KmsKey,
  { store, telemetry }: Pick<Deps, 'store' | 'telemetry'>,
): Promise<void> {
  const barred = listBarredKids(key);
  const closed = await store.readClosedKids();
  if (barred.every((kid) => closed.includes(kid))) return;
  try {
    await store.closeKids(barred);
  } catch (cause) {
    const error = toColonnadeError(cause);
    if (error.code !== 'conflict') throw error;
    telemetry.barredKeyInUse({ error });
  }
}

type RunDeps = Deps & RewrapSettings & JobRoundContext;

async function rewrapIfDue(key: KmsKey, lastRun: RewrapProgress | undefined, deps: RunDeps): Promise<void> {
  const { store, signal } = deps;
  const usageByKid = await store.countKeyUse();
  const left = countValuesToRewrap(key, usageByKid);
  deps.telemetry.rewrapLeft({ left });
  const kid = getActiveKid(key) ?? '';
  const isUnfinished = lastRun !== undefined && lastRun.finishedAtMs === undefined;
  if (!isUnfinished && !isRewrapDue(lastRun, kid, left)) return;
  const startedRun = isUnfinished ? { ...lastRun, kid } : createRun(key, 'pillar-api', left);
  await store.writeRewrap(startedRun);
  const span = deps.auditor.begin(toAuditRequest(startedRun));
  // Values written during one pass are picked up by the next.
  let run = startedRun;
  for (let before = -1; run.rewrapped > before && !signal.aborted;) {
    before = run.rewrapped;
    run = await rewrapAll(listKidsToRewrap(key, await store.countKeyUse()), { ...run, failed: 0 }, deps);
  }
  if (signal.aborted) return;
  // If the key was rotated meanwhile, leave the run unfinished, so that it continues with the new version.
  const latestKey = await readSettledKey(deps.kms);
  if (latestKey === undefined || getActiveKid(latestKey) !== kid) return;
  if (run.rewrapped > 0) await deps.refreshCopies?.();
  const remaining = countValuesToRewrap(key, await store.countKeyUse());
  const finishedRun = { ...run, left: remaining, updatedAtMs: Date.now(), finishedAtMs: Date.now() };
  await store.writeRewrap(finishedRun);
  deps.telemetry.rewrapLeft({ left: remaining });
  deps.telemetry.rewrapEnded(finishedRun);
  const annotations = {
    'colonnade/rewrapped': String(finishedRun.rewrapped),
    'colonnade/failed': String(finishedRun.failed),
    'colonnade/kid': finishedRun.kid,
  };
  await span.complete({ code: 200, annotations });
}

function createRun(key: KmsKey, requestedBy: string, left: number): RewrapProgress {
  const nowMs = Date.now();
  return {
    key: key.name,
    kid: getActiveKid(key) ?? '',
    by: requestedBy,
    startedAtMs: nowMs,
    updatedAtMs: nowMs,
    finishedAtMs: undefined,
    rewrapped: 0,
    failed: 0,
    left,
  };
}

/** The audit record of a run, which is written when the run ends. */
function toAuditRequest({ key, by }: RewrapProgress): Parameters<Auditor['begin']>[0] {
  return {
    verb: 'rewrap',
    requestURI: `/keys/${key}/rewrap`,
    user: { username: by, groups: ['pillar-api'] },
    objectRef: { resource: 'keys', name: key, subresource: 'rewrap' },
  };
}

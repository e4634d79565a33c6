import { type BridgeStatus, ColonnadeError, LIMITS, startCall, toColonnadeError } from '@colonnade/contracts';
import type { ForwardMasterStatus } from '../forward-status.ts';
import { auditRefusal, type MergeHandler } from '../merge-handler.ts';
import { type BridgeEntry, findClockSkewError, getEntryTimeMs, serializeErrorReply } from './messages.ts';
import type { StoreReply } from './replies.ts';
import type { OpenedRequest } from './seals.ts';

export type MasterStatusDeps = Pick<MergeHandler, 'recordRefusal'> & {
  forwardStatus: ForwardMasterStatus;
  onStatusFailed(master: string, error: ColonnadeError): void;
  storeReply: StoreReply;
  /** Returns the current time on Redis's clock. */
  nowMs: () => number;
};

const BUDGET_MS = 5000;
const TTL_MS = LIMITS.bridgeTtlMaxMs;

/** Answers a master's report, which counts as neither a merge nor a failed one. Never throws. */
export async function handleMasterStatus(
  entry: BridgeEntry,
  { status, seal }: { status: BridgeStatus; seal: OpenedRequest['seal'] },
  deps: MasterStatusDeps,
): Promise<void> {
  const { master, id } = entry;
  const text = await forward(entry, status, seal !== undefined, deps).catch(async (cause) => {
    const error = toColonnadeError(cause);
    deps.onStatusFailed(master, error);
    const context = { master, minionId: undefined, pillarenv: undefined };
    return serializeErrorReply(
      id,
      error.code === 'unauthorized' ? await auditRefusal(error, context, deps) : error,
    );
  });
  await deps
    .storeReply({ master, entryId: id, ttlMs: TTL_MS, keepMs: TTL_MS, text: seal?.(text) ?? text })
    .catch((error) => deps.onStatusFailed(master, toColonnadeError(error)));
}

async function forward({ id }: BridgeEntry, status: BridgeStatus, isSealed: boolean, deps: MasterStatusDeps) {
  const waitedMs = Math.max(0, deps.nowMs() - getEntryTimeMs(id));
  // A report that waited through an outage is out of date, and would pass for a wrong clock.
  if (waitedMs > TTL_MS) throw new ColonnadeError('expired', "the report's deadline has passed");
  const clockError = isSealed ? findClockSkewError(status) : undefined;
  const received = { status, atMs: Math.floor(Date.now() - waitedMs), clockError };
  return JSON.stringify({
    ...(await deps.forwardStatus(received, startCall(BUDGET_MS))),
    id,
    ok: true,
    v: 1,
  });
}

import {
  type BridgeStatus,
  type CallContext,
  ColonnadeError,
  type LockoutCause,
  type MasterStatus,
  type StatusReply,
} from '@colonnade/contracts';
import { requireAuthorizedMaster } from '@colonnade/merge';
import type { MergeDeps } from './handle-merge.ts';

/** `atMs` is when the report reached Redis. `clockError` is set if it is sealed, and its time is too far off. */
type ReceivedStatus = { status: BridgeStatus; atMs: number; clockError: ColonnadeError | undefined };

/** @throws ColonnadeError `unauthorized` | `expired` | `unknown_master`, or the error of an outage */
export type ForwardMasterStatus = (report: ReceivedStatus, call: CallContext) => Promise<StatusReply>;

type Deps = Pick<MergeDeps, 'estate' | 'verifyToken'> & {
  send(status: MasterStatus, call: CallContext): Promise<StatusReply>;
};

/** Passes masters' reports on to pillar-api. If one cannot be authenticated, only the cause is passed on. */
export function createMasterStatusForwarder(deps: Deps): ForwardMasterStatus {
  return async (report, call) => {
    const { master, host, summary, keys, setup } = report.status;
    const sender = { master, host, at_ms: report.atMs };
    const lockout = await findLockout(report, deps, call);
    if (lockout === undefined) return await deps.send({ ...sender, summary, keys, setup }, call);
    await deps.send({ ...sender, lockout: lockout.cause }, call);
    throw lockout.error;
  };
}

async function findLockout(
  { status: { master, token, lacks = 'token' }, clockError }: ReceivedStatus,
  { estate, verifyToken }: Deps,
  call: CallContext,
): Promise<{ cause: LockoutCause; error: ColonnadeError } | undefined> {
  if (clockError !== undefined) return { cause: 'clock', error: clockError };
  if (token === undefined)
    return { cause: lacks, error: new ColonnadeError('unauthorized', `the master has no valid ${lacks}`) };
  try {
    const { tokenId } = await verifyToken(token, master);
    await estate.read(call, (view) => requireAuthorizedMaster(view.master(master), tokenId));
    return undefined;
  } catch (error) {
    if (error instanceof ColonnadeError && error.code === 'unauthorized') return { cause: 'refused', error };
    throw error;
  }
}

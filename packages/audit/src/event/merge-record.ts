// pillar-merger records a merge without secrets, and crypto-kms one with secrets: both write the same record.
import type { Auditor } from './auditor.ts';
import { type AuditRequest, mergeRef } from './request.ts';

/** The longest pillarenv in a record, in characters. */
export const MAX_PILLARENV_CHARS = 1024;

type Merge = Pick<AuditRequest, 'receivedAtMs'> & { master: string; minionId: string | undefined };

/** A merge as an audit record and a policy see it: the master reads the pillar of one of its minions. */
export function mergeRequest({ master, minionId, receivedAtMs }: Merge) {
  return {
    verb: 'get',
    requestURI: `/bridge/${encodeURIComponent(master)}/${encodeURIComponent(minionId ?? '')}`,
    user: { username: `master:${master}`, groups: ['colonnade:masters'] },
    objectRef: mergeRef(master, minionId),
    receivedAtMs,
  } satisfies AuditRequest;
}

/** One merge that is to be put on record. */
export type MergeRecord = {
  /**
   * Stores what is about to be given: counts and names, never a value. All merges that wait at the same moment share one
   * acknowledgement.
   * @throws ColonnadeError `bus_unavailable`: there is no record, so nothing may be given
   */
  store(given: { clock: number; secrets: number; generation?: string }): Promise<void>;
};

/** Begins the record of a merge that succeeds. */
export function beginMergeRecord(
  auditor: Auditor,
  request: Merge & { minionId: string; pillarenv: string },
): MergeRecord {
  const span = auditor.begin(mergeRequest(request));
  return {
    store: ({ clock, secrets, generation }) =>
      span.completeBatched({
        code: 200,
        annotations: {
          'colonnade/pillarenv': request.pillarenv.slice(0, MAX_PILLARENV_CHARS).toWellFormed(),
          'colonnade/clock': String(clock),
          'colonnade/secrets': String(secrets),
          ...(generation === undefined ? {} : { 'colonnade/generation': generation }),
        },
      }),
  };
}

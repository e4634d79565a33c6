// pillar-merger records merges without secrets, and crypto-kms records those with secrets. Both write the same record.
import { buildLookupAnnotations, type SentSecret, TOKEN_ID_ANNOTATION } from '@colonnade/contracts';
import type { Auditor } from './auditor.ts';
import { type AuditRequest, buildMergedPillarObjectRef } from './request.ts';

/** The maximum length of a pillarenv in a record, in characters. */
export const MAX_PILLARENV_CHARS = 1024;

type Merge = Pick<AuditRequest, 'receivedAtMs'> & {
  master: string;
  minionId: string | undefined;
  /** For a lookup: the name that was asked for, and the pillar that has it. */
  secret?: string | undefined;
  pid?: string | undefined;
};

/** Describes a merge for audit records and policies: the master reads the pillar or a secret of one of its minions. */
export function buildMergeAuditRequest({ master, minionId, receivedAtMs, secret, pid }: Merge) {
  const uri = `/bridge/${encodeURIComponent(master)}/${encodeURIComponent(minionId ?? '')}`;
  const objectRef = buildMergedPillarObjectRef(master, minionId);
  return {
    verb: 'get',
    requestURI: secret === undefined ? uri : `${uri}/secrets/${encodeURIComponent(secret)}`,
    user: { username: `master:${master}`, groups: ['colonnade:masters'] },
    objectRef: secret === undefined ? objectRef : { ...objectRef, subresource: 'secret', uid: pid },
    receivedAtMs,
  } satisfies AuditRequest;
}

export type MergeAuditSpan = {
  /**
   * Records what is about to be returned, using counts and names but never values. Concurrent merges share one
   * acknowledgement.
   * @throws ColonnadeError `bus_unavailable`: the record was not stored, so the pillar must be withheld
   */
  store(details: { clock: number; secrets: number; generation?: string }): Promise<void>;
};

/** Begins the record of a successful merge. */
export function beginMergeAuditSpan(
  auditor: Auditor,
  request: Merge & {
    minionId: string;
    /** The ID of the master's token. */
    tokenId: string;
    pillarenv: string;
    saltenv?: string | undefined;
    sentAhead?: readonly SentSecret[] | undefined;
  },
): MergeAuditSpan {
  const { secret: name, saltenv: env, sentAhead } = request;
  const span = auditor.begin(buildMergeAuditRequest(request));
  return {
    store: ({ clock, secrets, generation }) =>
      span.completeBatched({
        code: 200,
        annotations: {
          'colonnade/pillarenv': request.pillarenv.slice(0, MAX_PILLARENV_CHARS).toWellFormed(),
          [TOKEN_ID_ANNOTATION]: request.tokenId,
          'colonnade/clock': String(clock),
          'colonnade/secrets': String(secrets),
          ...(name === undefined ? {} : buildLookupAnnotations({ name, env }, sentAhead)),
          ...(generation === undefined ? {} : { 'colonnade/generation': generation }),
        },
      }),
  };
}

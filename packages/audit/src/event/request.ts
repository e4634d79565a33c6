import { AUDIT_API_GROUP, type ObjectRef } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import type { AuditAttributes } from '../policy/types.ts';

export type AuditUser = { username: string; groups: readonly string[] };

/** The facts known when a request arrives: its user, verb and object. */
export type AuditRequest = {
  verb: string;
  /** As the client sent it; on the bus `nats:` and the subject. Without an objectRef its path is what policies see. */
  requestURI: string;
  user: AuditUser;
  sourceIPs?: readonly string[];
  userAgent?: string;
  /** Present: a request for a resource. The API group is `colonnade` unless it says otherwise. */
  objectRef?: ObjectRef;
  /** The client's Audit-ID, when it sent a well-formed one; never used as message id. */
  auditID?: string;
  /**
   * Recorded at Metadata at least and at every stage, whatever the policy says. True unless said otherwise: what a
   * service records by hand is a reveal, a key operation or a merge.
   */
  floor?: boolean;
  /** Milliseconds since 1970, by the clock of `performance`. Default: when the record is begun. */
  receivedAtMs?: number;
  /** On the record of every stage. */
  annotations?: Readonly<Record<string, string>>;
};

export type AuditOutcome = {
  /** As an HTTP status. */
  code: number;
  reason?: string;
  message?: string;
  annotations?: Readonly<Record<string, string>>;
  /** Recorded only where the level asks for them; secrets are already masked. */
  requestObject?: Value;
  responseObject?: Value;
};

/** A request as a policy sees it. */
export function attributesOf(request: AuditRequest): AuditAttributes {
  const { verb, user, objectRef, requestURI } = request;
  const isResource = objectRef?.resource !== undefined;
  return {
    user: { name: user.username, groups: user.groups },
    verb,
    isResource,
    apiGroup: isResource ? (objectRef.apiGroup ?? AUDIT_API_GROUP) : '',
    resource: objectRef?.resource ?? '',
    subresource: objectRef?.subresource ?? '',
    namespace: objectRef?.namespace ?? '',
    name: objectRef?.name ?? '',
    path: requestURI.split(/[?#]/u, 1)[0] ?? '',
  };
}

/** What names a pillar: its target as far as it is known, its name, its id. */
export type PillarFacts = { tgtType?: string; tgtId?: string; name?: string; pid?: string };

/**
 * A pillar in a record: its namespace is the kind of its target (`root`, `minion`), for a collection
 * `collection:<id>`; its name is the pillar's, its uid the pid.
 */
export function pillarRef({ tgtType, tgtId, name, pid }: PillarFacts, subresource?: string): ObjectRef {
  const namespace = tgtType === 'collection' && tgtId !== undefined ? `collection:${tgtId}` : tgtType;
  return { resource: 'pillars', namespace, name: name ?? pid, uid: pid, subresource };
}

/** The merged pillar of a minion: what a merge reads. */
export function mergeRef(master: string, minionId: string | undefined): ObjectRef {
  return { resource: 'minions', subresource: 'pillar', namespace: master, name: minionId };
}

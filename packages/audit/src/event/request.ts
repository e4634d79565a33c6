import { AUDIT_API_GROUP, type ObjectRef } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import type { AuditAttributes } from '../policy/types.ts';

export type AuditUser = { username: string; groups: readonly string[] };

/** The facts known when a request arrives: its user, verb and object. */
export type AuditRequest = {
  verb: string;
  /**
   * The URI that the client sent, or `nats:` plus the subject on the bus. Without an objectRef, policies match on its
   * path.
   */
  requestURI: string;
  user: AuditUser;
  sourceIPs?: readonly string[];
  userAgent?: string;
  /** Present if the request is for a resource. The API group defaults to `colonnade`. */
  objectRef?: ObjectRef;
  /** The client's Audit-ID, if it sent a well-formed one. Never used as the message ID. */
  auditID?: string;
  /**
   * Records every stage at Metadata or higher, whatever the policy says. Defaults to true, because the actions that
   * services record explicitly are reveals, key operations and merges.
   */
  floor?: boolean;
  /** Epoch milliseconds on the `performance` clock. Defaults to the time at which `begin` is called. */
  receivedAtMs?: number;
  /** Added to the record of every stage. */
  annotations?: Readonly<Record<string, string>>;
};

export type AuditOutcome = {
  /** An HTTP status code. */
  code: number;
  reason?: string;
  message?: string;
  /** Replaces the request's user if only the response shows who it was, as after a sign-in. */
  user?: AuditUser;
  annotations?: Readonly<Record<string, string>>;
  /** Recorded only if the level includes bodies. Secrets must already be masked. */
  requestObject?: Value;
  responseObject?: Value;
};

/** Extracts the attributes that a policy matches on. */
export function toAuditAttributes(request: AuditRequest): AuditAttributes {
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

/** The known parts of a pillar's identity: its target, name and pid. */
export type PillarObjectRefFields = { tgtType?: string; tgtId?: string; name?: string; pid?: string };

/**
 * Builds a pillar's objectRef. The namespace is the target type (`root`, `minion`), or `collection:<id>` for a
 * collection. The name is the pillar's name, and the uid is its pid.
 */
export function buildPillarObjectRef(
  { tgtType, tgtId, name, pid }: PillarObjectRefFields,
  subresource?: string,
): ObjectRef {
  const namespace = tgtType === 'collection' && tgtId !== undefined ? `collection:${tgtId}` : tgtType;
  return { resource: 'pillars', namespace, name: name ?? pid, uid: pid, subresource };
}

/** Builds the objectRef of a minion's merged pillar. */
export function buildMergedPillarObjectRef(master: string, minionId: string | undefined): ObjectRef {
  return { resource: 'minions', subresource: 'pillar', namespace: master, name: minionId };
}

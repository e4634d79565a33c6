import {
  CLUSTER_ANNOTATION,
  PARENT_REQUEST_ANNOTATION,
  SIGN_IN_ID_ANNOTATION,
  TOKEN_ID_ANNOTATION,
} from '@colonnade/contracts';
import type { PillarAliases } from './aliases.ts';
import { buildNeedles, getSegmentNeedle, getStringNeedle, type Needles } from './needles.ts';
import type { ParsedEvent } from './parse-message.ts';

/** Search criteria. An omitted field matches everything. Times are RFC 3339 and inclusive. */
export type AuditLogQuery = {
  /** May begin with `urn:uuid:`, as it does in an error response. */
  auditID?: string;
  /** The user who sent the request, or the user that it impersonated. */
  user?: string;
  /** The ID of the request's API token or sign-in. */
  tokenId?: string;
  verb?: string;
  /** The resource, optionally with its subresource, as in `pillars/reveal`. */
  resource?: string;
  namespace?: string;
  name?: string;
  /** The Kubernetes cluster that sent the event. */
  cluster?: string;
  since?: string;
  until?: string;
};

/** @param aliases the pillars that match `query.name`, whatever a record calls them */
export function createEventMatcher(
  query: AuditLogQuery,
  aliases?: PillarAliases,
): (event: ParsedEvent) => boolean {
  const since = parseOptionalTime(query.since);
  const until = parseOptionalTime(query.until);
  const { auditID, user, tokenId, verb, resource, namespace, name, cluster } = query;
  // A client may have chosen an ID with the prefix.
  const auditIDs: unknown[] = auditID === undefined ? [] : [auditID, stripUrnPrefix(auditID)];
  return (event) => {
    const object = (event.objectRef ?? {}) as Record<string, unknown>;
    const annotations = (event.annotations ?? {}) as Record<string, unknown>;
    const users = [event.user, event.impersonatedUser] as ({ username?: unknown } | undefined)[];
    const time = Date.parse(String(event.stageTimestamp));
    return (
      (auditID === undefined ||
        auditIDs.includes(event.auditID) ||
        auditIDs.includes(annotations[PARENT_REQUEST_ANNOTATION])) &&
      (user === undefined || users.some((candidate) => candidate?.username === user)) &&
      (tokenId === undefined || hasTokenId(event, tokenId)) &&
      (verb === undefined || event.verb === verb) &&
      (resource === undefined ||
        object.resource === resource ||
        (typeof object.subresource === 'string' &&
          `${object.resource}/${object.subresource}` === resource)) &&
      (namespace === undefined || object.namespace === namespace) &&
      (name === undefined || object.name === name || aliases?.matches(event) === true) &&
      (cluster === undefined || annotations[CLUSTER_ANNOTATION] === cluster) &&
      (since === undefined || time >= since) &&
      (until === undefined || time <= until)
    );
  };
}

/** Returns the needles for the criterion that usually matches the fewest lines, or undefined if none helps. */
export function buildQueryNeedles(
  { auditID, tokenId, uid, name, user, cluster, namespace, resource, verb }: AuditLogQuery & { uid?: string },
  aliases?: PillarAliases,
): Needles | undefined {
  const criteria = [
    auditID && [getSegmentNeedle(stripUrnPrefix(auditID))],
    tokenId && [getSegmentNeedle(tokenId)],
    uid && [getSegmentNeedle(uid)],
    name && [name, ...(aliases?.texts ?? [])].map(getSegmentNeedle),
    user && [getStringNeedle(user)],
    resource && [getSegmentNeedle(resource.slice(resource.lastIndexOf('/') + 1))],
    ...[namespace, cluster, verb].map((text) => text && [getStringNeedle(text)]),
  ];
  return criteria.map((texts) => (texts ? buildNeedles(texts) : undefined)).find(Boolean);
}

function hasTokenId({ annotations, user }: ParsedEvent, id: string): boolean {
  const { [TOKEN_ID_ANNOTATION]: tokenId, [SIGN_IN_ID_ANNOTATION]: signInId } = (annotations ?? {}) as Record<
    string,
    unknown
  >;
  // crypto-kms names the token as a group.
  const { groups } = (user ?? {}) as { groups?: unknown };
  return (
    tokenId === id ||
    signInId === id ||
    (Array.isArray(groups) && groups.includes(`colonnade:api-token:${id}`))
  );
}

function stripUrnPrefix(auditID: string): string {
  return auditID.replace(/^urn:uuid:/u, '');
}

export function parseOptionalTime(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Date.parse(text);
}

import {
  CLUSTER_ANNOTATION,
  ENVIRONMENT_ANNOTATION,
  getLookupName,
  LOOKUP_PILLAR_PREFIX,
  type Lookup,
  MINION_ANNOTATION,
  PARENT_REQUEST_ANNOTATION,
  PROPOSAL_AUTHOR_ANNOTATION,
  parseLookupPillarName,
  RESULT_ANNOTATION,
  SIGN_IN_ID_ANNOTATION,
  SUMMARY_ANNOTATION,
  TOKEN_ID_ANNOTATION,
} from '@colonnade/contracts';
import type { PillarAliases } from './aliases.ts';
import { expandResource, expandVerb, isDescribedAs, isExactVerb, isSentByCommand } from './filter-words.ts';
import { buildNeedles, getSegmentNeedle, getStringNeedle, listItemNeedles, type Needles } from './needles.ts';
import type { ParsedEvent } from './parse-message.ts';
import { getCreatedId, listEventSecrets } from './summarize.ts';

/** Search criteria. An omitted field matches everything. Times are RFC 3339 and inclusive. */
export type AuditLogQuery = {
  /** May begin with `urn:uuid:`, as it does in an error response. */
  auditID?: string;
  /** The user who sent the request, the user that it impersonated, or the author of the proposal that it applied. */
  user?: string;
  /** The ID of the request's token, sign-in or enrollment. */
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
  /** Ignores letter case in `user`, `namespace`, `name` and `cluster`, which is slower. */
  anyCase?: boolean | undefined;
};

type Fields = Readonly<Record<string, unknown>>;

const MINION_RESOURCES: readonly unknown[] = ['minions', 'inventories'];

/** @param aliases the pillars that match `query.name`, whatever a record calls them */
export function createEventMatcher(
  query: AuditLogQuery,
  aliases?: PillarAliases,
): (event: ParsedEvent) => boolean {
  const since = parseOptionalTime(query.since);
  const until = parseOptionalTime(query.until);
  const { auditID, user, tokenId, verb, resource, namespace, name, cluster, anyCase } = query;
  // A client may have chosen an ID with the prefix.
  const auditIDs: unknown[] = auditID === undefined ? [] : [auditID, stripUrnPrefix(auditID)];
  const verbs: unknown[] = verb === undefined ? [] : expandVerb(verb);
  const resources: unknown[] = resource === undefined ? [] : expandResource(resource);
  const isSame = (stored: unknown, text: string) =>
    anyCase && typeof stored === 'string' ? stored.toLowerCase() === text.toLowerCase() : stored === text;
  const hasNamespace = (object: Fields, annotations: Fields, text: string) =>
    isSame(object.namespace, text) ||
    isSame(object.namespace, `collection:${text}`) ||
    isSame(annotations[MINION_ANNOTATION], text) ||
    isSame(parseSubject(annotations).master, text) ||
    (object.namespace === 'root' && isSame(annotations[ENVIRONMENT_ANNOTATION] ?? 'base', text));
  const lookup = parseLookupQuery(name ?? '');
  const isWantedSecret = (secret: Lookup) =>
    isSame(secret.name, lookup.name) && (lookup.env === undefined || isSame(secret.env, lookup.env));
  const hasName = (event: ParsedEvent, object: Fields, annotations: Fields, text: string) =>
    isSame(object.name || getCreatedId(event), text) ||
    isSame(object.name, `${LOOKUP_PILLAR_PREFIX}${text}`) ||
    (typeof object.name === 'string' && isSame(getLookupName(object.name), text)) ||
    listEventSecrets(event).some(isWantedSecret) ||
    (MINION_RESOURCES.includes(object.resource) && isSame(joinFields(object.namespace, object.name), text)) ||
    parseSubject(annotations).names.some((subject) => isSame(subject, text));
  const isExact = verb !== undefined && isExactVerb(verb);
  const hasVerb = (event: ParsedEvent, object: Fields, text: string) =>
    verbs.includes(event.verb) ||
    // An action such as `approve` is a subresource.
    (!isExact &&
      (verbs.includes(object.subresource) || isDescribedAs(event, text) || isSentByCommand(event, text)));
  return (event) => {
    const object = (event.objectRef ?? {}) as Fields;
    const annotations = (event.annotations ?? {}) as Fields;
    const users = [event.user, event.impersonatedUser] as ({ username?: unknown } | undefined)[];
    const time = Date.parse(String(event.stageTimestamp));
    return (
      (auditID === undefined ||
        auditIDs.includes(event.auditID) ||
        auditIDs.includes(annotations[PARENT_REQUEST_ANNOTATION])) &&
      (user === undefined ||
        users.some((candidate) => isSame(candidate?.username, user)) ||
        (annotations[RESULT_ANNOTATION] === 'applied' &&
          isSame(annotations[PROPOSAL_AUTHOR_ANNOTATION], user))) &&
      (tokenId === undefined || hasTokenId(event, tokenId)) &&
      (resource === undefined ||
        resources.includes(object.resource) ||
        // A workload that fetches its pillars addresses none of them, and each secret that it gets has its own record.
        (object.subresource !== 'pillars' && resources.includes(object.subresource)) ||
        resources.includes(joinFields(object.resource, object.subresource))) &&
      (namespace === undefined || hasNamespace(object, annotations, namespace)) &&
      (name === undefined || hasName(event, object, annotations, name) || aliases?.matches(event) === true) &&
      (cluster === undefined || isSame(annotations[CLUSTER_ANNOTATION], cluster)) &&
      (since === undefined || time >= since) &&
      (until === undefined || time <= until) &&
      (verb === undefined || hasVerb(event, object, verb))
    );
  };
}

/** Reads a name as that of a lookup secret, with or without the prefix and the environment. */
function parseLookupQuery(name: string): Lookup {
  return parseLookupPillarName(name) ?? parseLookupPillarName(LOOKUP_PILLAR_PREFIX + name) ?? { name };
}

/** If a request's path doesn't name its minion or user, the summary does: `minion: m1/n2`, or `user: bob, token: ID`. */
function parseSubject(annotations: Fields): { names: string[]; master?: string } {
  const summary = annotations[SUMMARY_ANNOTATION];
  if (typeof summary !== 'string') return { names: [] };
  const [, master, id = ''] = /^minion: ([^/]+)\/(.+)$/u.exec(summary) ?? [];
  if (master !== undefined) return { names: [`${master}/${id}`, id], master };
  const user = /^user: (.+?)(?:, token: |$)/u.exec(summary)?.[1];
  return { names: user === undefined ? [] : [user, user.replace(/^token\//u, '')] };
}

/** Returns the needles for a name that ends its string, or that a summary follows with this separator. */
function listSummaryNeedles(text: string, separator: string): string[] {
  const needle = getSegmentNeedle(text);
  return [needle, needle.replace(/"$/u, separator)];
}

function joinFields(first: unknown, second: unknown): string | undefined {
  return typeof first === 'string' && typeof second === 'string' ? `${first}/${second}` : undefined;
}

/** Returns the needles for the criterion that usually matches the fewest lines, or undefined if none helps. */
export function buildQueryNeedles(
  query: AuditLogQuery & { uid?: string },
  aliases?: PillarAliases,
): Needles | undefined {
  const { auditID, tokenId, uid, name, user, cluster, namespace, resource, verb, anyCase } = query;
  const criteria = [
    auditID && [getSegmentNeedle(stripUrnPrefix(auditID))],
    tokenId && [getSegmentNeedle(tokenId)],
    uid && listItemNeedles(uid),
    name && [parseLookupQuery(name).name, ...(aliases?.texts ?? [])].flatMap(listItemNeedles),
    user && [getStringNeedle(user)],
    resource &&
      expandResource(resource).map((text) => getSegmentNeedle(text.slice(text.lastIndexOf('/') + 1))),
    namespace && [
      ...listSummaryNeedles(namespace, '/'),
      ...(namespace.toLowerCase() === 'base' ? [getSegmentNeedle('root')] : []),
    ],
    cluster && [getStringNeedle(cluster)],
    verb && isExactVerb(verb) && expandVerb(verb).map(getStringNeedle),
  ];
  return criteria.map((texts) => (texts ? buildNeedles(texts, anyCase) : undefined)).find(Boolean);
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
    (Array.isArray(groups) &&
      (groups.includes(`colonnade:api-token:${id}`) || groups.includes(`colonnade:enrollment:${id}`)))
  );
}

function stripUrnPrefix(auditID: string): string {
  return auditID.replace(/^urn:uuid:/u, '');
}

export function parseOptionalTime(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Date.parse(text);
}

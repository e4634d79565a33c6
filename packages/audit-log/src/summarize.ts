import { unescape as unescapePath } from 'node:querystring';
import { MAX_PILLARENV_CHARS } from '@colonnade/audit';
import {
  type AuditEntry,
  CLUSTER_ANNOTATION,
  COMMIT_ANNOTATION,
  clipText,
  DRY_RUN_ANNOTATION,
  EMERGENCY_ANNOTATION,
  ENVIRONMENT_ANNOTATION,
  ERROR_REASON_ANNOTATION,
  LIMITS,
  LOOKUP_ANNOTATION,
  listSentSecrets,
  MINION_ANNOTATION,
  MOVE_ANNOTATIONS,
  PROPOSAL_ANNOTATION,
  PROPOSAL_AUTHOR_ANNOTATION,
  REASON_ANNOTATION,
  REPOSITORY_ANNOTATION,
  RESTORED_ANNOTATION,
  RESULT_ANNOTATION,
  REVEALED_CLOCK_ANNOTATION,
  REVEALED_FIELDS_ANNOTATION,
  type SentSecret,
  SUMMARY_ANNOTATION,
  TOKEN_ID_ANNOTATION,
  UNCHANGED_INVENTORY_ANNOTATION,
} from '@colonnade/contracts';
import { CONSOLE_COOKIE_PATH } from '@colonnade/contracts/audit-sentences';
import type { ParsedEvent } from './parse-message.ts';

const COMMIT_CHARS = 12;
const FINAL_STAGES: ReadonlySet<string> = new Set(['ResponseComplete', 'Panic']);
const WRITE_VERBS: ReadonlySet<string> = new Set(['create', 'update', 'patch', 'delete', 'deletecollection']);
const REVEAL_RESOURCES: ReadonlySet<string> = new Set(['pillars/reveal', 'pillars/unseal']);

/** Whether this is the final event for its request. Searches return only final events. */
export function isFinalEvent({ stage }: ParsedEvent): boolean {
  return FINAL_STAGES.has(stage);
}

/**
 * Whether the event is irrelevant to searches for notable requests or reveals. The writer calls this too, so it must
 * never throw.
 */
export function isRoutineEvent(event: ParsedEvent): boolean {
  return (
    !isFinalEvent(event) || (classifyEvent(event) === 'read' && !REVEAL_RESOURCES.has(getResource(event)))
  );
}

/** Whether a search with this filter can ignore all routine events. */
export function canSkipRoutineEvents(kind: string | undefined, resource: string | undefined): boolean {
  return (kind ?? 'read') !== 'read' || REVEAL_RESOURCES.has(resource ?? '');
}

/** Summarizes an event. Records also come from Kubernetes, so no field is assumed to have the right type. */
export function summarizeEvent(event: ParsedEvent): AuditEntry {
  const { objectRef: object } = event;
  const createdId = getCreatedId(event);
  const secrets = listEventSecrets(event);
  return {
    audit_id: getStringField(event, 'auditID'),
    at: getStringField(event, 'stageTimestamp'),
    user: getStringField(event.user, 'username'),
    source_ip: getStringField(event.sourceIPs, '0'),
    verb: getStringField(event, 'verb'),
    uri: getStringField(event, 'requestURI'),
    resource: getResource(event),
    namespace: getStringField(object, 'namespace'),
    name: getStringField(object, 'name') || createdId,
    uid: getStringField(object, 'uid') || createdId,
    status: getStatusCode(event),
    reason: getStringField(event.responseStatus, 'reason'),
    kind: classifyEvent(event),
    ...(secrets.length > 0 && { secrets }),
  };
}

/** Lists the secrets that the record of a lookup names. A cluster's record names none, whatever its annotations say. */
export function listEventSecrets(event: ParsedEvent): SentSecret[] {
  if (typeof getField(event.annotations, LOOKUP_ANNOTATION) !== 'string') return [];
  const annotations = event.annotations as Record<string, string>;
  if (getEventCluster(event).cluster || Object.values(annotations).some((text) => typeof text !== 'string'))
    return [];
  const uid = getStringField(event.objectRef, 'uid');
  return listSentSecrets({ objectRef: { uid }, annotations }).map(({ name, env, pid }) => ({
    name: clipText(name, LIMITS.auditSearchChars),
    ...(env && { env: clipText(env, LIMITS.auditSearchChars) }),
    ...(pid && { pid: clipText(pid, LIMITS.auditSearchChars) }),
  }));
}

/** The ID of a newly created object appears only in the response's location. */
export function getCreatedId({ annotations }: ParsedEvent): string {
  return unescapePath(getStringField(annotations, 'colonnade/location').split('/').at(-1) ?? '');
}

/** Returns the ID of the pillar that the request addressed, or an empty string. */
export function getPillarId(event: ParsedEvent): string {
  const { objectRef: object } = event;
  if (getStringField(object, 'resource') !== 'pillars' || getEventCluster(event).cluster) return '';
  return getStringField(object, 'uid') || getCreatedId(event);
}

/** Names the Kubernetes cluster that sent the event, if one did. */
export function getEventCluster({ annotations }: ParsedEvent): Pick<AuditEntry, 'cluster'> {
  const cluster = getStringField(annotations, CLUSTER_ANNOTATION);
  return cluster === '' ? {} : { cluster };
}

export function isUnchangedInventoryWrite({ annotations }: ParsedEvent): boolean {
  return getStringField(annotations, UNCHANGED_INVENTORY_ANNOTATION) === 'true';
}

/** Returns the annotations that say what a write did and why. */
export function getEventNotes({ annotations }: ParsedEvent): AuditEntry['notes'] {
  const repository = getStringField(annotations, REPOSITORY_ANNOTATION);
  const commit = getStringField(annotations, COMMIT_ANNOTATION);
  const summaryParts = [
    repository && `repository: ${repository}`,
    commit && `commit: ${commit.slice(0, COMMIT_CHARS)}`,
    getStringField(annotations, SUMMARY_ANNOTATION),
  ];
  return {
    summary: summaryParts.filter(Boolean).join(', '),
    reason: getStringField(annotations, REASON_ANNOTATION),
    minion: getStringField(annotations, MINION_ANNOTATION),
  };
}

/** Returns the outcome of a change, along with the other details in its record. */
export function getEventOutcome(event: ParsedEvent): Pick<AuditEntry, 'outcome' | 'facts'> {
  const { annotations } = event;
  const proposal = getStringField(annotations, PROPOSAL_ANNOTATION);
  const author = getStringField(annotations, PROPOSAL_AUTHOR_ANNOTATION);
  // If a record has no result, its status still tells a proposal from a write.
  const result =
    getStringField(annotations, RESULT_ANNOTATION) ||
    (proposal && getStatusCode(event) === 202 ? 'proposed' : '');
  return { ...(result !== '' && { outcome: { result, proposal, author } }), facts: getEventFacts(event) };
}

function getEventFacts({ annotations }: ParsedEvent): AuditEntry['facts'] {
  const environment = getStringField(annotations, ENVIRONMENT_ANNOTATION);
  const cause = getStringField(annotations, ERROR_REASON_ANNOTATION);
  const getLocation = ({ pillarenv, name }: Record<'pillarenv' | 'name', string>) => ({
    pillarenv: getStringField(annotations, pillarenv),
    name: getStringField(annotations, name),
  });
  const move = { from: getLocation(MOVE_ANNOTATIONS.from), to: getLocation(MOVE_ANNOTATIONS.to) };
  return {
    ...(environment !== '' && { environment }),
    ...(move.to.name !== '' && { move }),
    ...(getStringField(annotations, RESTORED_ANNOTATION) === 'true' && { is_restore: true }),
    ...(getStringField(annotations, EMERGENCY_ANNOTATION) === 'true' && { is_emergency: true }),
    ...(cause !== '' && { cause }),
  };
}

/** Returns the environments that a merge's record names. The list is not shortened further, because each one counts. */
export function getEventPillarenv({ annotations }: ParsedEvent): string {
  const pillarenv = getField(annotations, 'colonnade/pillarenv');
  return typeof pillarenv === 'string' ? clipText(pillarenv, MAX_PILLARENV_CHARS) : '';
}

/** Returns what the record of a merge or a lookup says about the estate that answered it. */
export function getMergeDetails({ annotations }: ParsedEvent): {
  merge?: { clock: number; generation?: string };
} {
  const clock = Number(getStringField(annotations, 'colonnade/clock'));
  if (!Number.isSafeInteger(clock) || clock < 1) return {};
  const generation = getStringField(annotations, 'colonnade/generation');
  return { merge: { clock, ...(generation !== '' && { generation }) } };
}

export function getEventTokenId({ annotations }: ParsedEvent): { token_id?: string } {
  const id = getStringField(annotations, TOKEN_ID_ANNOTATION);
  return id === '' ? {} : { token_id: id };
}

/** Returns the version and fields that a reveal showed, if its record has them. */
export function getRevealDetails({ annotations }: ParsedEvent): {
  revealed?: { clock: number; fields?: string[] };
} {
  const clock = Number(getStringField(annotations, REVEALED_CLOCK_ANNOTATION));
  if (!Number.isSafeInteger(clock) || clock < 1) return {};
  const fields = getField(annotations, REVEALED_FIELDS_ANNOTATION);
  return { revealed: typeof fields === 'string' ? { clock, fields: fields.split(' ') } : { clock } };
}

function classifyEvent(event: ParsedEvent): AuditEntry['kind'] {
  const status = getStatusCode(event);
  const verb = getStringField(event, 'verb');
  const resource = getResource(event);
  // A rotation shows the new secret too, but is a change.
  const isWebhookReveal = resource === 'services/webhook-secret' && verb !== 'update';
  const isWrite = WRITE_VERBS.has(verb) || isWebhookReveal;
  if (status === 401 || status === 403) return 'refused';
  if (status >= 500 || (status >= 400 && isWrite)) return 'failed';
  // A call between services over the bus is part of a request that has its own record.
  if (!getStringField(event, 'requestURI').startsWith('/')) return 'read';
  if (REVEAL_RESOURCES.has(resource) || isWebhookReveal) return 'reveal';
  // The console's cookie only carries a sign-in, whose end has a record of its own.
  if (event.verb === 'delete' && event.requestURI === CONSOLE_COOKIE_PATH) return 'read';
  // A device asks for a code and then polls, and nobody has signed in until the last poll.
  if (resource === 'sign-in/device' || (resource === 'sign-in' && status === 202)) return 'read';
  return isWrite && !getStringField(event.annotations, DRY_RUN_ANNOTATION) ? 'change' : 'read';
}

function getStatusCode({ responseStatus }: ParsedEvent): number {
  const rawCode = getField(responseStatus, 'code');
  // `Number` throws for some objects.
  const code = typeof rawCode === 'object' ? 0 : Number(rawCode);
  return Number.isSafeInteger(code) && code > 0 ? code : 0;
}

function getResource({ objectRef }: ParsedEvent): string {
  const resource = getStringField(objectRef, 'resource');
  const subresource = getStringField(objectRef, 'subresource');
  return resource && subresource ? `${resource}/${subresource}` : resource || subresource;
}

function getField(object: unknown, key: string): unknown {
  return (object as Record<string, unknown> | null | undefined)?.[key];
}

function getStringField(object: unknown, key: string): string {
  const text = getField(object, key);
  return typeof text === 'string' ? clipText(text, LIMITS.auditSearchChars) : '';
}

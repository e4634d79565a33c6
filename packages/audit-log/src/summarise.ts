import { unescape as unescapePath } from 'node:querystring';
import { MAX_PILLARENV_CHARS } from '@colonnade/audit';
import {
  AUDIT_AUTHOR,
  AUDIT_CAUSE,
  AUDIT_CLUSTER,
  AUDIT_COMMIT,
  AUDIT_DRY_RUN,
  AUDIT_EMERGENCY,
  AUDIT_ENVIRONMENT,
  AUDIT_MINION,
  AUDIT_MOVE,
  AUDIT_PROPOSAL,
  AUDIT_REASON,
  AUDIT_REPOSITORY,
  AUDIT_RESTORED,
  AUDIT_RESULT,
  AUDIT_REVEALED_CLOCK,
  AUDIT_REVEALED_FIELDS,
  AUDIT_SUMMARY,
  AUDIT_UNCHANGED,
  type AuditEntry,
  clipText,
  LIMITS,
} from '@colonnade/contracts';
import type { ParsedEvent } from './read-message.ts';

const COMMIT_CHARS = 12;
const FINISHED: ReadonlySet<string> = new Set(['ResponseComplete', 'Panic']);
const WRITES: ReadonlySet<string> = new Set(['create', 'update', 'patch', 'delete', 'deletecollection']);
const REVEALS: ReadonlySet<string> = new Set(['pillars/reveal', 'pillars/unseal']);

/** Whether this is the final event for its request. Searches return only final events. */
export function isFinished({ stage }: ParsedEvent): boolean {
  return FINISHED.has(stage);
}

/**
 * Whether the event is irrelevant to searches for notable requests or reveals. The writer calls this too, so it must
 * never throw.
 */
export function isRoutine(event: ParsedEvent): boolean {
  return !isFinished(event) || (kindOf(event) === 'read' && !REVEALS.has(resourceOf(event)));
}

/** Whether a search with this filter can ignore all routine events. */
export function excludesRoutine(kind: string | undefined, resource: string | undefined): boolean {
  return (kind ?? 'read') !== 'read' || REVEALS.has(resource ?? '');
}

/** Summarizes an event. Records also come from Kubernetes, so no field is assumed to have the right type. */
export function summarise(event: ParsedEvent): AuditEntry {
  const { objectRef: object } = event;
  // The ID of a newly created object appears only in the response's location.
  const created = unescapePath(textOf(event.annotations, 'colonnade/location').split('/').at(-1) ?? '');
  return {
    audit_id: textOf(event, 'auditID'),
    at: textOf(event, 'stageTimestamp'),
    user: textOf(event.user, 'username'),
    source_ip: textOf(event.sourceIPs, '0'),
    verb: textOf(event, 'verb'),
    uri: textOf(event, 'requestURI'),
    resource: resourceOf(event),
    namespace: textOf(object, 'namespace'),
    name: textOf(object, 'name') || created,
    uid: textOf(object, 'uid') || created,
    status: statusOf(event),
    reason: textOf(event.responseStatus, 'reason'),
    kind: kindOf(event),
  };
}

/** Names the Kubernetes cluster that sent the event, if one did. */
export function originOf({ annotations }: ParsedEvent): Pick<AuditEntry, 'cluster'> {
  const cluster = textOf(annotations, AUDIT_CLUSTER);
  return cluster === '' ? {} : { cluster };
}

export function isUnchanged({ annotations }: ParsedEvent): boolean {
  return textOf(annotations, AUDIT_UNCHANGED) === 'true';
}

/** Returns the annotations that say what a write did and why. */
export function notesOf({ annotations }: ParsedEvent): AuditEntry['notes'] {
  const [repository, commit] = [textOf(annotations, AUDIT_REPOSITORY), textOf(annotations, AUDIT_COMMIT)];
  const parts = [
    repository && `repository: ${repository}`,
    commit && `commit: ${commit.slice(0, COMMIT_CHARS)}`,
    textOf(annotations, AUDIT_SUMMARY),
  ];
  return {
    summary: parts.filter(Boolean).join(', '),
    reason: textOf(annotations, AUDIT_REASON),
    minion: textOf(annotations, AUDIT_MINION),
  };
}

/** Returns the outcome of a change, along with the other details in its record. */
export function outcomeOf(event: ParsedEvent): Pick<AuditEntry, 'outcome' | 'facts'> {
  const { annotations } = event;
  const [proposal, author] = [textOf(annotations, AUDIT_PROPOSAL), textOf(annotations, AUDIT_AUTHOR)];
  // Records from before 0.4.0 have no result, but the status still tells a proposal from a write.
  const result = textOf(annotations, AUDIT_RESULT) || (proposal && statusOf(event) === 202 ? 'proposed' : '');
  return { ...(result !== '' && { outcome: { result, proposal, author } }), facts: factsOf(event) };
}

function factsOf({ annotations }: ParsedEvent): AuditEntry['facts'] {
  const [environment, cause] = [textOf(annotations, AUDIT_ENVIRONMENT), textOf(annotations, AUDIT_CAUSE)];
  const placeAt = ({ pillarenv, name }: Record<'pillarenv' | 'name', string>) => ({
    pillarenv: textOf(annotations, pillarenv),
    name: textOf(annotations, name),
  });
  const move = { from: placeAt(AUDIT_MOVE.from), to: placeAt(AUDIT_MOVE.to) };
  return {
    ...(environment !== '' && { environment }),
    ...(move.to.name !== '' && { move }),
    ...(textOf(annotations, AUDIT_RESTORED) === 'true' && { is_restore: true }),
    ...(textOf(annotations, AUDIT_EMERGENCY) === 'true' && { is_emergency: true }),
    ...(cause !== '' && { cause }),
  };
}

/** Returns the environments that a merge's record names. The list is not shortened further, because each one counts. */
export function pillarenvOf({ annotations }: ParsedEvent): string {
  const pillarenv = fieldOf(annotations, 'colonnade/pillarenv');
  return typeof pillarenv === 'string' ? clipText(pillarenv, MAX_PILLARENV_CHARS) : '';
}

/** Returns the version and fields that a reveal showed, if its record has them. */
export function revealedBy({ annotations }: ParsedEvent): {
  revealed?: { clock: number; fields?: string[] };
} {
  const clock = Number(textOf(annotations, AUDIT_REVEALED_CLOCK));
  if (!Number.isSafeInteger(clock) || clock < 1) return {};
  const fields = fieldOf(annotations, AUDIT_REVEALED_FIELDS);
  return { revealed: typeof fields === 'string' ? { clock, fields: fields.split(' ') } : { clock } };
}

function kindOf(event: ParsedEvent): AuditEntry['kind'] {
  const status = statusOf(event);
  const isWrite = WRITES.has(textOf(event, 'verb'));
  if (status === 401 || status === 403) return 'refused';
  if (status >= 500 || (status >= 400 && isWrite)) return 'failed';
  // A call between services over the bus is part of a request that has its own record.
  if (!textOf(event, 'requestURI').startsWith('/')) return 'read';
  if (REVEALS.has(resourceOf(event))) return 'reveal';
  return isWrite && !textOf(event.annotations, AUDIT_DRY_RUN) ? 'change' : 'read';
}

function statusOf({ responseStatus }: ParsedEvent): number {
  const stated = fieldOf(responseStatus, 'code');
  // `Number` throws for some objects.
  const code = typeof stated === 'object' ? 0 : Number(stated);
  return Number.isSafeInteger(code) && code > 0 ? code : 0;
}

function resourceOf({ objectRef }: ParsedEvent): string {
  const resource = textOf(objectRef, 'resource');
  const subresource = textOf(objectRef, 'subresource');
  return resource && subresource ? `${resource}/${subresource}` : resource || subresource;
}

function fieldOf(object: unknown, key: string): unknown {
  return (object as Record<string, unknown> | null | undefined)?.[key];
}

function textOf(object: unknown, key: string): string {
  const text = fieldOf(object, key);
  return typeof text === 'string' ? clipText(text, LIMITS.auditSearchChars) : '';
}

import { unescape as unescapePath } from 'node:querystring';
import { createMatcher, findNewest, type ParsedEvent } from '@colonnade/audit-log';
import { type Route, route } from '@colonnade/bus';
import {
  AUDIT_DRY_RUN,
  AUDIT_MINION,
  AUDIT_REASON,
  AUDIT_REVEALED_CLOCK,
  AUDIT_REVEALED_FIELDS,
  AUDIT_SUMMARY,
  type AuditEntry,
  auditSearch,
  ColonnadeError,
  clipText,
  LIMITS,
  remainingMs,
} from '@colonnade/contracts';
import type { AuditSinkConfig } from './config.ts';

const FINISHED: ReadonlySet<string> = new Set(['ResponseComplete', 'Panic']);
const WRITES: ReadonlySet<string> = new Set(['create', 'update', 'patch', 'delete', 'deletecollection']);
const REVEALS: ReadonlySet<string> = new Set(['pillars/reveal', 'pillars/unseal']);

/** Answers pillar-api's searches of the log file. */
export function searchRoute({ logPath, logFormat }: Pick<AuditSinkConfig, 'logPath' | 'logFormat'>): Route {
  return route(auditSearch, async (request, call) => {
    const {
      limit,
      after,
      kind,
      audit_id: auditID,
      name,
      with_revealed: withRevealed,
      with_notes: withNotes,
      ...query
    } = request;
    if (logPath === '-' || logFormat !== 'json') {
      const how = 'audit-sink needs a file as AUDIT_LOG_PATH, and AUDIT_LOG_FORMAT=json';
      throw new ColonnadeError('conflict', `the audit log cannot be searched: ${how}`);
    }
    const matches = createMatcher({ ...query, auditID });
    let oldest = '';
    const pick = (event: ParsedEvent) => {
      const at = withRevealed ? textOf(event, 'stageTimestamp') : '';
      if (oldest === '' || (at !== '' && at < oldest)) oldest = at;
      if (!FINISHED.has(event.stage) || !matches(event)) return undefined;
      const entry = summarise(event);
      const isWanted = kind === 'notable' ? entry.kind !== 'read' : (kind ?? entry.kind) === entry.kind;
      if (!isWanted || (name ?? entry.name) !== entry.name) return undefined;
      return {
        ...entry,
        ...(withRevealed && revealedBy(event)),
        ...(withNotes && { notes: notesOf(event) }),
      };
    };
    const sinceMs = query.since === undefined ? undefined : Date.parse(query.since);
    const budgetMs = Math.min(LIMITS.auditSearchMs, remainingMs(call) / 2);
    const page = await findNewest(logPath, { pick, limit, after, sinceMs, budgetMs });
    return oldest === '' ? page : { ...page, oldest };
  });
}

/** Records also come from Kubernetes, so no field is trusted to have its type. */
function summarise(event: ParsedEvent): AuditEntry {
  const { objectRef: object, responseStatus: response } = event;
  const code = Number(fieldOf(response, 'code'));
  // A request that creates something has its id only in the answer.
  const created = unescapePath(textOf(event.annotations, 'colonnade/location').split('/').at(-1) ?? '');
  const entry = {
    audit_id: textOf(event, 'auditID'),
    at: textOf(event, 'stageTimestamp'),
    user: textOf(event.user, 'username'),
    source_ip: textOf(event.sourceIPs, '0'),
    verb: textOf(event, 'verb'),
    uri: textOf(event, 'requestURI'),
    resource: [textOf(object, 'resource'), textOf(object, 'subresource')].filter(Boolean).join('/'),
    namespace: textOf(object, 'namespace'),
    name: textOf(object, 'name') || created,
    uid: textOf(object, 'uid') || created,
    status: Number.isSafeInteger(code) && code > 0 ? code : 0,
    reason: textOf(response, 'reason'),
  };
  const kind = kindOf(entry);
  return { ...entry, kind: kind === 'change' && textOf(event.annotations, AUDIT_DRY_RUN) ? 'read' : kind };
}

function notesOf({ annotations }: ParsedEvent): AuditEntry['notes'] {
  return {
    summary: textOf(annotations, AUDIT_SUMMARY),
    reason: textOf(annotations, AUDIT_REASON),
    minion: textOf(annotations, AUDIT_MINION),
  };
}

function revealedBy({ annotations }: ParsedEvent): { revealed?: { clock: number; fields?: string[] } } {
  const clock = Number(textOf(annotations, AUDIT_REVEALED_CLOCK));
  if (!Number.isSafeInteger(clock) || clock < 1) return {};
  const fields = fieldOf(annotations, AUDIT_REVEALED_FIELDS);
  return { revealed: typeof fields === 'string' ? { clock, fields: fields.split(' ') } : { clock } };
}

function kindOf({ status, verb, resource, uri }: Omit<AuditEntry, 'kind'>): AuditEntry['kind'] {
  if (status === 401 || status === 403) return 'refused';
  if (status >= 500 || (status >= 400 && WRITES.has(verb))) return 'failed';
  // What a service asks of another over the bus is part of a request that has its own record.
  if (!uri.startsWith('/')) return 'read';
  if (REVEALS.has(resource)) return 'reveal';
  return WRITES.has(verb) ? 'change' : 'read';
}

function fieldOf(object: unknown, key: string): unknown {
  return (object as Record<string, unknown> | null | undefined)?.[key];
}

function textOf(object: unknown, key: string): string {
  const text = fieldOf(object, key);
  return typeof text === 'string' ? clipText(text, LIMITS.auditSearchChars) : '';
}

import { createMatcher, findNewest, type ParsedEvent } from '@colonnade/audit-log';
import { type Route, route } from '@colonnade/bus';
import {
  AUDIT_DRY_RUN,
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
  return route(auditSearch, async ({ limit, after, kind, audit_id: auditID, name, ...query }, call) => {
    if (logPath === '-' || logFormat !== 'json') {
      const how = 'audit-sink needs a file as AUDIT_LOG_PATH, and AUDIT_LOG_FORMAT=json';
      throw new ColonnadeError('conflict', `the audit log cannot be searched: ${how}`);
    }
    const matches = createMatcher({ ...query, auditID });
    const pick = (event: ParsedEvent) => {
      if (!FINISHED.has(event.stage) || !matches(event)) return undefined;
      const entry = summarise(event);
      const isWanted = kind === 'notable' ? entry.kind !== 'read' : (kind ?? entry.kind) === entry.kind;
      return isWanted && (name ?? entry.name) === entry.name ? entry : undefined;
    };
    const sinceMs = query.since === undefined ? undefined : Date.parse(query.since);
    const budgetMs = Math.min(LIMITS.auditSearchMs, remainingMs(call) / 2);
    return await findNewest(logPath, { pick, limit, after, sinceMs, budgetMs });
  });
}

/** Records also come from Kubernetes, so no field is trusted to have its type. */
function summarise(event: ParsedEvent): AuditEntry {
  const { objectRef: object, responseStatus: response } = event;
  const code = Number(fieldOf(response, 'code'));
  // A request that creates something has its id only in the answer.
  const created = textOf(event.annotations, 'colonnade/location').split('/').at(-1) ?? '';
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

import { isUtf8 } from 'node:buffer';
import { AUDIT_LEVELS, AUDIT_STAGES, type DeadLetterReason } from '@colonnade/contracts';

/** An audit event parsed only to inspect its fields. Backends write or send the original bytes from the stream. */
export type ParsedEvent = Readonly<Record<string, unknown>> & {
  auditID: string;
  stage: string;
  level: string;
};

/** One event from a message with its original bytes, or the reason why the bytes are not a valid event. */
export type EventParseResult =
  | { ok: true; event: ParsedEvent; text: string; bytes: Uint8Array }
  | { ok: false; reason: DeadLetterReason; detail: string; bytes: Uint8Array };

const STAGES: ReadonlySet<unknown> = new Set(AUDIT_STAGES);
const LEVELS: ReadonlySet<unknown> = new Set(AUDIT_LEVELS);

/**
 * Splits a message from AUDIT (an audit.k8s.io/v1 Event or EventList) into events, each with its original bytes and a
 * parsed view. The view comes from `JSON.parse`, which is ten times as fast as the strict parser, and every record
 * passes through here. But it loses number types, so backends must write or send the original bytes and never serialize
 * the view.
 */
export function parseAuditMessage(payload: Uint8Array): EventParseResult[] {
  const result = parse(payload);
  if (!result.ok) return [{ ...result, bytes: payload }];
  const { parsed, text } = result;
  if (!isEventList(parsed)) return [validateEvent(parsed, text, payload)];
  return sliceEventListItems(text).map((item) => validateEvent(JSON.parse(item), item, Buffer.from(item)));
}

/** Like `parseAuditMessage`, but for a single event. */
export function parseAuditEvent(payload: Uint8Array): EventParseResult {
  const result = parse(payload);
  return result.ok ? validateEvent(result.parsed, result.text, payload) : { ...result, bytes: payload };
}

type ParsedJson = { ok: true; parsed: unknown; text: string };
type ParseFailure = { ok: false; reason: DeadLetterReason; detail: string };

function parse(payload: Uint8Array): ParsedJson | ParseFailure {
  if (!isUtf8(payload)) return { ok: false, reason: 'not_json', detail: 'not UTF-8' };
  const text = Buffer.from(payload.buffer, payload.byteOffset, payload.byteLength).toString('utf8');
  try {
    return { ok: true, parsed: JSON.parse(text), text };
  } catch {
    return { ok: false, reason: 'not_json', detail: 'not JSON' };
  }
}

function isEventList(parsed: unknown): boolean {
  if (typeof parsed !== 'object' || parsed === null) return false;
  const { kind, apiVersion, items } = parsed as Record<string, unknown>;
  return kind === 'EventList' && apiVersion === 'audit.k8s.io/v1' && Array.isArray(items);
}

function validateEvent(parsed: unknown, text: string, bytes: Uint8Array): EventParseResult {
  const problem = findEventProblem(parsed);
  if (problem !== undefined) return { ok: false, reason: 'not_an_event', detail: problem, bytes };
  return { ok: true, event: parsed as ParsedEvent, text, bytes };
}

function findEventProblem(parsed: unknown): string | undefined {
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) return 'not an object';
  const { kind, apiVersion, auditID, stage, level } = parsed as Record<string, unknown>;
  if (apiVersion !== 'audit.k8s.io/v1') return 'apiVersion is not audit.k8s.io/v1';
  if (kind !== 'Event') return 'kind is not Event';
  if (typeof auditID !== 'string' || auditID === '') return 'auditID is missing';
  if (!STAGES.has(stage)) return 'stage is not a valid audit.k8s.io/v1 stage';
  if (!LEVELS.has(level)) return 'level is not a valid audit.k8s.io/v1 level';
  return undefined;
}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPENING_BRACKETS: ReadonlySet<number> = new Set([0x7b, 0x5b]);
const CLOSING_BRACKETS: ReadonlySet<number> = new Set([0x7d, 0x5d]);
const COMMA = 0x2c;
const COLON = 0x3a;

/**
 * Returns the source text of each element of the top-level `items`, so that a problematic one can be handled
 * separately.
 * @param text a valid JSON object; it is not validated here
 */
export function sliceEventListItems(text: string): string[] {
  const items: string[] = [];
  let depth = 0;
  let key = '';
  let lastString = '';
  let start = 0;
  const takeItem = (end: number) => {
    if (depth !== 2) return;
    const item = text.slice(start, end);
    if (key === 'items' && item.trim() !== '') items.push(item);
    start = end + 1;
  };
  for (let i = 0; i < text.length; i += 1) {
    const code = text.charCodeAt(i);
    if (code === QUOTE) {
      const end = findStringEnd(text, i);
      if (depth === 1) lastString = text.slice(i, end + 1);
      i = end;
    } else if (OPENING_BRACKETS.has(code)) {
      depth += 1;
      if (depth === 2) start = i + 1;
    } else if (CLOSING_BRACKETS.has(code)) {
      takeItem(i);
      depth -= 1;
    } else if (code === COLON && depth === 1) {
      key = JSON.parse(lastString) as string;
    } else if (code === COMMA) takeItem(i);
  }
  return items;
}

function findStringEnd(text: string, start: number): number {
  let i = start + 1;
  while (i < text.length && text.charCodeAt(i) !== QUOTE) i += text.charCodeAt(i) === BACKSLASH ? 2 : 1;
  return i;
}

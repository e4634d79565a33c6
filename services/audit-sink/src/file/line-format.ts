import type { ParsedEvent } from '@colonnade/audit-log';
import { parseValue, stringifyCanonical } from '@colonnade/value';

export const LOG_FORMATS = ['json', 'legacy'] as const;
export type LogFormat = (typeof LOG_FORMATS)[number];

/**
 * Formats an event as a log line, without the newline. The JSON format keeps the original bytes unless they contain a
 * line break. U+2028 and U+2029 are escaped, as they are in Kubernetes' own logs.
 */
export function formatLogLine(
  format: LogFormat,
  payload: Uint8Array,
  text: string,
  event: ParsedEvent,
): Uint8Array {
  if (format === 'legacy') return Buffer.from(formatLegacyLine(event));
  if (!/[\n\r\u2028\u2029]/u.test(text)) return payload;
  // In valid JSON, a raw newline can only appear between tokens.
  const singleLine = /[\n\r]/u.test(text) ? stringifyCanonical(parseValue(text, { maxDepth: 512 })) : text;
  return Buffer.from(singleLine.replaceAll('\u2028', '\\u2028').replaceAll('\u2029', '\\u2029'));
}

type User = { username?: string; groups?: readonly string[] };

/** Formats an event like Kubernetes' `--audit-log-format=legacy` (EventString in k8s.io/apiserver pkg/audit). */
export function formatLegacyLine(event: ParsedEvent): string {
  const user = (event.user ?? {}) as User;
  const impersonated = event.impersonatedUser as User | undefined;
  const { namespace } = (event.objectRef ?? {}) as { namespace?: string };
  const status = event.responseStatus as { code?: number } | undefined;
  const sourceIPs = (event.sourceIPs ?? []) as readonly string[];
  const name = user.username ? user.username : '<none>';
  const groups = user.username && user.groups?.length ? quoteAll(user.groups) : '<none>';
  const asUser = impersonated === undefined ? '<self>' : (impersonated.username ?? '');
  const asGroups = impersonated?.groups === undefined ? '<lookup>' : quoteAll(impersonated.groups);
  const fields: [string, string][] = [
    ['id', event.auditID],
    ['stage', event.stage],
    ['ip', sourceIPs[0] ?? '<unknown>'],
    ['method', stringOrEmpty(event.verb)],
    ['user', name],
    ['groups', groups],
    ['as', asUser],
    ['asgroups', asGroups],
    ['user-agent', stringOrEmpty(event.userAgent)],
    ['namespace', namespace ? namespace : '<none>'],
    ['uri', stringOrEmpty(event.requestURI)],
  ];
  const response = status === undefined ? '<deferred>' : String(status.code ?? 0);
  const fieldsText = fields.map(([key, value]) => `${key}=${goQuote(value)}`).join(' ');
  return `${formatGoTime(stringOrEmpty(event.requestReceivedTimestamp))} AUDIT: ${fieldsText} response="${response}"`;
}

function quoteAll(texts: readonly string[]): string {
  return texts.map(goQuote).join(',');
}

function stringOrEmpty(field: unknown): string {
  return typeof field === 'string' ? field : '';
}

/** Go's RFC3339Nano omits trailing zeros from the fraction. */
function formatGoTime(time: string): string {
  return time.replace(/\.(\d*?)0*(?=Z|[+-]\d\d:\d\d$)/u, (_, digits: string) => (digits ? `.${digits}` : ''));
}

const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '\u0007': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
};

/** Go's unicode.IsPrint: letters, marks, numbers, punctuation, symbols, and the ASCII space. */
const PRINTABLE = /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u;

/** Quotes a string like Go's `%q`. */
function goQuote(text: string): string {
  let out = '"';
  for (const character of text.toWellFormed()) out += SHORT_ESCAPES[character] ?? escapeCharacter(character);
  return `${out}"`;
}

function escapeCharacter(character: string): string {
  if (PRINTABLE.test(character)) return character;
  const code = character.codePointAt(0) ?? 0xfffd;
  const hex = (digits: number) => code.toString(16).padStart(digits, '0');
  if (code < 0x20 || code === 0x7f) return `\\x${hex(2)}`;
  return code > 0xffff ? `\\U${hex(8)}` : `\\u${hex(4)}`;
}

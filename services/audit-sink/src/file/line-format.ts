import type { ParsedEvent } from '@colonnade/audit-log';
import { canonicalText, parseValue } from '@colonnade/value';

export const LOG_FORMATS = ['json', 'legacy'] as const;
export type LogFormat = (typeof LOG_FORMATS)[number];

/**
 * Formats an event as a log line, without the newline. The JSON format keeps the original bytes unless they contain a
 * line break. U+2028 and U+2029 are escaped, as they are in Kubernetes' own logs.
 */
export function lineOf(format: LogFormat, payload: Uint8Array, text: string, event: ParsedEvent): Uint8Array {
  if (format === 'legacy') return Buffer.from(legacyLine(event));
  if (!/[\n\r\u2028\u2029]/u.test(text)) return payload;
  // In valid JSON, a raw newline can only appear between tokens.
  const single = /[\n\r]/u.test(text) ? canonicalText(parseValue(text, { maxDepth: 512 })) : text;
  return Buffer.from(single.replaceAll('\u2028', '\\u2028').replaceAll('\u2029', '\\u2029'));
}

type User = { username?: string; groups?: readonly string[] };

/** Formats an event like Kubernetes' `--audit-log-format=legacy` (EventString in k8s.io/apiserver pkg/audit). */
export function legacyLine(event: ParsedEvent): string {
  const user = (event.user ?? {}) as User;
  const impersonated = event.impersonatedUser as User | undefined;
  const { namespace } = (event.objectRef ?? {}) as { namespace?: string };
  const status = event.responseStatus as { code?: number } | undefined;
  const sourceIPs = (event.sourceIPs ?? []) as readonly string[];
  const name = user.username ? user.username : '<none>';
  const groups = user.username && user.groups?.length ? quoteAll(user.groups) : '<none>';
  const as = impersonated === undefined ? '<self>' : (impersonated.username ?? '');
  const asGroups = impersonated?.groups === undefined ? '<lookup>' : quoteAll(impersonated.groups);
  const fields: [string, string][] = [
    ['id', event.auditID],
    ['stage', event.stage],
    ['ip', sourceIPs[0] ?? '<unknown>'],
    ['method', textOf(event.verb)],
    ['user', name],
    ['groups', groups],
    ['as', as],
    ['asgroups', asGroups],
    ['user-agent', textOf(event.userAgent)],
    ['namespace', namespace ? namespace : '<none>'],
    ['uri', textOf(event.requestURI)],
  ];
  const response = status === undefined ? '<deferred>' : String(status.code ?? 0);
  const shown = fields.map(([key, value]) => `${key}=${goQuote(value)}`).join(' ');
  return `${goTime(textOf(event.requestReceivedTimestamp))} AUDIT: ${shown} response="${response}"`;
}

function quoteAll(texts: readonly string[]): string {
  return texts.map(goQuote).join(',');
}

function textOf(field: unknown): string {
  return typeof field === 'string' ? field : '';
}

/** Go's RFC3339Nano omits trailing zeros from the fraction. */
function goTime(time: string): string {
  return time.replace(/\.(\d*?)0*(?=Z|[+-]\d\d:\d\d$)/u, (_, digits: string) => (digits ? `.${digits}` : ''));
}

const SHORT: Readonly<Record<string, string>> = {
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
  for (const character of text.toWellFormed()) out += SHORT[character] ?? quoteOne(character);
  return `${out}"`;
}

function quoteOne(character: string): string {
  if (PRINTABLE.test(character)) return character;
  const code = character.codePointAt(0) ?? 0xfffd;
  const hex = (digits: number) => code.toString(16).padStart(digits, '0');
  if (code < 0x20 || code === 0x7f) return `\\x${hex(2)}`;
  return code > 0xffff ? `\\U${hex(8)}` : `\\u${hex(4)}`;
}

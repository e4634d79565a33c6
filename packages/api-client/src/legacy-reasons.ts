// This file also runs in the browser, so it may import only types from contracts.
import type { ReasonWithDetails } from '@colonnade/contracts';

const FORCE_ADVICE =
  /(?:, or write anyway with|\. To write anyway, add|\.) --force (?:\(\?force=true\)|skips [^.]*)$/u;

type Rule = [pattern: RegExp, read: (groups: string[], message: string) => ReasonWithDetails];

const stripForceAdvice = (message: string) => ({ summary: message.replace(FORCE_ADVICE, '') });

const RULES: readonly Rule[] = [
  [
    /held by the protections? (.+?)(?=\. |$)/u,
    ([names = '']) => ({ reason: 'held', details: { protections: names.split(', ') } }),
  ],
  [
    /^this would break references/u,
    (_, text) => ({ reason: 'breaks_references', details: stripForceAdvice(text) }),
  ],
  [
    /To write anyway, add --force/u,
    (_, text) => ({ reason: 'breaks_certificates', details: stripForceAdvice(text) }),
  ],
  [/\. --force skips /u, (_, text) => ({ reason: 'check_timed_out', details: stripForceAdvice(text) })],
  [
    /^this needs the permission (\S+)( here)? \(roles: /u,
    ([permission = '', here]) => ({
      reason: 'needs_right',
      details: { permission, place: here ? 'target' : 'estate' },
    }),
  ],
  [
    /^(the (\w+) has (pillars|members|children))(?::|$)/u,
    ([summary = '', kind = '', obstacle = '']) => ({
      reason: 'in_use',
      details: { kind, obstacle, summary },
    }),
  ],
  [/^[\w.]+: is missing/u, () => ({ reason: 'missing_field' })],
  [/propose again$/u, () => ({ reason: 'outdated' })],
  [/needs an API token/u, () => ({ reason: 'needs_api_token' })],
  [/is not a secret/u, () => ({ reason: 'not_secret' })],
  [/not meant for this minion$/u, () => ({ reason: 'foreign_pillarenv' })],
  [/the service may not publish it/u, () => ({ reason: 'event_type_refused' })],
  [/^the stream \w+ is full for /u, () => ({ reason: 'event_stream_full' })],
  [/the exchange does not answer$/u, () => ({ reason: 'exchange_down' })],
  [/\bno such (?:parent )?(\w+)/u, ([kind = '']) => ({ reason: 'missing', details: { kind } })],
];

/**
 * Infers the reason of an error from its message, because servers before 0.4.0 send no `reason`. This is the only
 * place where a client reads a server's wording, and a new reason needs no rule here.
 */
export function inferReasonFromMessage(message: string): ReasonWithDetails | undefined {
  for (const [pattern, read] of RULES) {
    const match = pattern.exec(message);
    if (match !== null) return read(match.slice(1), message);
  }
  return undefined;
}

import { createHash } from 'node:crypto';
import { LIMITS, zUserSub } from '@colonnade/contracts';
import type { JWTPayload } from 'jose';
import { type TokenErrorWording, tokenRejectedError } from './issuer-token.ts';

const ESCAPED_SUFFIX = /~sub-[0-9a-f]{32}$/u;

/**
 * Converts an issuer's subject to a user name. A subject that is already a valid name is kept. Any other becomes a
 * readable prefix plus a hash of the whole subject, because names appear in pillarenvs, where `:`, `;` and `,` are
 * separators.
 */
export function toUserName(subject: string): string {
  if (zUserSub.safeParse(subject).success) return subject;
  const suffix = `~sub-${createHash('sha256').update(subject, 'utf16le').digest('hex').slice(0, 32)}`;
  return subject.replaceAll(/[^\w.@|+-]/gu, '_').slice(0, LIMITS.idBytes - suffix.length) + suffix;
}

/**
 * Reads the user name from the given claim.
 * @throws ColonnadeError `unauthorized`
 */
export function requireUserName(claims: JWTPayload, claim: string, wording: TokenErrorWording): string {
  const subject = claims[claim];
  if (typeof subject !== 'string' || subject === '' || looksLikeEscapedName(subject))
    throw tokenRejectedError(wording, `its claim "${claim}" is missing, or is not a valid user id`);
  return toUserName(subject);
}

/** Whether a subject could collide with the escaped name that `toUserName` generates for a different subject. */
function looksLikeEscapedName(subject: string): boolean {
  return ESCAPED_SUFFIX.test(subject) && toUserName(subject) === subject;
}

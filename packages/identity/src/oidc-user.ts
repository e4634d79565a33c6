import { createHash } from 'node:crypto';
import { LIMITS, zUserSub } from '@colonnade/contracts';
import type { JWTPayload } from 'jose';
import { type IssuerWords, refuseToken } from './issuer-token.ts';

const ESCAPED_END = /~sub-[0-9a-f]{32}$/u;

/**
 * The user name for a subject of the issuer. A subject that is a valid name stays as it is. Any other becomes a
 * readable part and a hash of the whole, since names stand in pillarenvs, where `:`, `;` and `,` separate the parts.
 */
export function userNameOf(subject: string): string {
  if (zUserSub.safeParse(subject).success) return subject;
  const end = `~sub-${createHash('sha256').update(subject, 'utf16le').digest('hex').slice(0, 32)}`;
  return subject.replaceAll(/[^\w.@|+-]/gu, '_').slice(0, LIMITS.idBytes - end.length) + end;
}

/** The user name in a claim of a token. @throws ColonnadeError `unauthorized` */
export function userNameIn(claims: JWTPayload, claim: string, words: IssuerWords): string {
  const subject = claims[claim];
  if (typeof subject !== 'string' || subject === '' || imitatesEscaped(subject))
    throw refuseToken(words, `its claim "${claim}" is missing, or is not a valid user id`);
  return userNameOf(subject);
}

/** Whether a subject would keep a name that `userNameOf` makes for another subject. */
function imitatesEscaped(subject: string): boolean {
  return ESCAPED_END.test(subject) && userNameOf(subject) === subject;
}

import { findClosestName } from '@colonnade/contracts/closest';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import { isRevocation } from './revocations.ts';

/** Says what to do about an unknown user name, which may be misspelled or be a known user's email address. */
export function suggestUserName(name: string, tokens: readonly ApiTokenRecord[]): string {
  const toKey = (text: string) => text.toLowerCase().replace(/@.*/su, '');
  const others = tokens.filter((token) => !isRevocation(token) && token.sub !== name);
  const namesByKey = new Map(others.map(({ sub }) => [toKey(sub), sub]));
  const key = toKey(name);
  const similar = namesByKey.get(key) ?? namesByKey.get(findClosestName(key, [...namesByKey.keys()]) ?? key);
  return similar === undefined
    ? 'it must be exactly what "colonnade whoami" shows them'
    : `did you mean ${similar}?`;
}

/** Returns how a sign-in or an API token spells this user's name, in any letter case. */
export function findTokenSpelling(name: string, tokens: readonly ApiTokenRecord[]): string | undefined {
  return tokens
    .flatMap((token) => (isRevocation(token) ? [] : [token.sub, token.sub.replace(/^token\//u, '')]))
    .find((known) => known.toLowerCase() === name.toLowerCase());
}

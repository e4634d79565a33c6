import type { SignInIdentity } from '@colonnade/contracts';
import type { ApiTokenRecord, EstateStore, ProtectionRecord } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';

// Finds the person behind a caller. An admin can create a token under any name, but must not be able to pose as a
// second person that way.

/** An API token and the tick at which it was created. A sign-in has tick 0, because its issuer vouches for it. */
type Link = { id: string; sub: string; tick: number };

/**
 * A caller's own token, followed by the chain of tokens that created it. `identity` is the user who signed in or who
 * created the caller's token.
 */
export type Person = { tokens: readonly [Link, ...Link[]]; identity?: SignInIdentity | undefined };

type Store = Pick<EstateStore, 'getToken' | 'listProtections'>;
type TokenPolicy = Pick<ProtectionRecord, 'createdTick' | 'tokens'>;

export async function personOf(store: Store, { sub, tokenId }: Principal): Promise<Person> {
  const token = tokenId === undefined ? undefined : await store.getToken(tokenId);
  return token === undefined ? { tokens: [{ id: '', sub, tick: 0 }] } : holderOf(token);
}

export function holderOf({ id, sub, tick, identity, madeBy, makers = '[]' }: ApiTokenRecord): Person {
  const own = { id, sub, tick: identity === undefined ? tick : 0 };
  return { tokens: [own, ...JSON.parse(makers)], identity: identity ?? madeBy };
}

/**
 * Returns the `makers` field for a token that this caller creates: the caller's token, the token that created it, and
 * so on. The list stops at the first token that is older than every protection.
 */
export async function makersOf(store: Store, principal: Principal): Promise<string> {
  const { tokens } = await personOf(store, principal);
  const oldest = Math.min(...(await store.listProtections()).map(({ createdTick }) => createdTick));
  const last = tokens.findIndex(({ tick }) => tick < oldest);
  return JSON.stringify(last < 0 ? tokens : tokens.slice(0, last + 1));
}

/**
 * Returns the name that a protection uses for a person. A token created after the protection goes by its creator's
 * name, unless the protection lists that token.
 */
export function nameUnder(protection: TokenPolicy, { tokens }: Person): string {
  return (findTrustedToken(protection, tokens) ?? tokens.at(-1) ?? tokens[0]).sub;
}

/**
 * Whether the token's chain of creators goes back far enough for this protection. It may not if the token was created
 * while the protection did not exist.
 */
export function isTraceable(protection: TokenPolicy, { tokens }: Person): boolean {
  return tokens.length === 1 || findTrustedToken(protection, tokens) !== undefined;
}

function findTrustedToken(
  { createdTick, tokens: listed }: TokenPolicy,
  tokens: readonly Link[],
): Link | undefined {
  return tokens.find(({ id, tick }) => tick < createdTick || listed.includes(id));
}

export function isSamePerson(protection: TokenPolicy, one: Person, other: Person): boolean {
  const [a, b] = [one.identity, other.identity];
  const isSameSignIn = a !== undefined && a.issuer === b?.issuer && a.subject === b.subject;
  return isSameSignIn || nameUnder(protection, one) === nameUnder(protection, other);
}

export function isApprover(protection: ProtectionRecord, person: Person): boolean {
  return protection.approvers.includes(nameUnder(protection, person));
}

/** Returns the name on the caller's own token. */
export function nameOf({ tokens: [own] }: Person): string {
  return own.sub;
}

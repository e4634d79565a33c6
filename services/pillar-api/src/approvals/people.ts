import type { SignInIdentity } from '@colonnade/contracts';
import type { ApiTokenRecord, EstateStore, ProtectionRecord } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';

// Finds the person behind a caller. An admin can create a token under any name, and must not invent a second person.

/** An API token with the tick of its creation. An issuer vouches for a sign-in, so that has the tick 0. */
type Link = { id: string; sub: string; tick: number };

/** A caller: its own token first, then those that led to it. `identity` has signed in, or has made the first of them. */
export type Person = { tokens: readonly [Link, ...Link[]]; identity?: SignInIdentity | undefined };

type Store = Pick<EstateStore, 'getToken' | 'listProtections'>;
type Believer = Pick<ProtectionRecord, 'createdTick' | 'tokens'>;

export async function personOf(store: Store, { sub, tokenId }: Principal): Promise<Person> {
  const token = tokenId === undefined ? undefined : await store.getToken(tokenId);
  return token === undefined ? { tokens: [{ id: '', sub, tick: 0 }] } : holderOf(token);
}

export function holderOf({ id, sub, tick, identity, madeBy, makers = '[]' }: ApiTokenRecord): Person {
  const own = { id, sub, tick: identity === undefined ? tick : 0 };
  return { tokens: [own, ...JSON.parse(makers)], identity: identity ?? madeBy };
}

/** The field `makers` of a token that this caller creates. It ends with a token that is older than every protection. */
export async function makersOf(store: Store, principal: Principal): Promise<string> {
  const { tokens } = await personOf(store, principal);
  const oldest = Math.min(...(await store.listProtections()).map(({ createdTick }) => createdTick));
  const last = tokens.findIndex(({ tick }) => tick < oldest);
  return JSON.stringify(last < 0 ? tokens : tokens.slice(0, last + 1));
}

/** A token that is younger than the protection counts as its maker, until the protection lists it. */
export function nameUnder(protection: Believer, { tokens }: Person): string {
  return (findBelieved(protection, tokens) ?? tokens.at(-1) ?? tokens[0]).sub;
}

/** A token that was created while the protection was gone may not record its makers that far back. */
export function isTraceable(protection: Believer, { tokens }: Person): boolean {
  return tokens.length === 1 || findBelieved(protection, tokens) !== undefined;
}

function findBelieved({ createdTick, tokens: listed }: Believer, tokens: readonly Link[]): Link | undefined {
  return tokens.find(({ id, tick }) => tick < createdTick || listed.includes(id));
}

export function isSamePerson(protection: Believer, one: Person, other: Person): boolean {
  const [a, b] = [one.identity, other.identity];
  const isSameSignIn = a !== undefined && a.issuer === b?.issuer && a.subject === b.subject;
  return isSameSignIn || nameUnder(protection, one) === nameUnder(protection, other);
}

export function isApprover(protection: ProtectionRecord, person: Person): boolean {
  return protection.approvers.includes(nameUnder(protection, person));
}

/** The name of the caller's own token. */
export function nameOf({ tokens: [own] }: Person): string {
  return own.sub;
}

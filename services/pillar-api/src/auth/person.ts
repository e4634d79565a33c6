// The definition of a person that approvals, emergencies, revocations and `exposure` share. Someone who signs in
// is one person, together with the tokens they create. Any other token counts as the user it names.
import type { SignInIdentity } from '@colonnade/contracts';
import type { ApiTokenRecord, EstateStore } from '@colonnade/estate-store';
import { API_TOKEN_NAME_PREFIX, type GrantedRoles, toUserName } from '@colonnade/identity';
import { isSignIn } from './api-token.ts';
import type { Principal } from './authenticate.ts';
import { isRevocation } from './revocations.ts';

/**
 * A credential and the tick at which it was created. Credentials from an issuer have tick 0, because the issuer vouches
 * for them. A bearer token has an empty ID.
 */
export type CredentialChainLink = { id: string; sub: string; tick: number };

/** The holder of a credential. Proposals store this. */
export type Person = {
  /** The credential itself, followed by the chain of credentials that created it. */
  tokens: readonly [CredentialChainLink, ...CredentialChainLink[]];
  /** The person who signed in, either to get this credential or to create it. */
  identity?: SignInIdentity | undefined;
  /** The roles and groups of a credential from an issuer, which leaves no lasting record in the store. */
  held?: GrantedRoles | undefined;
  /** The ID of a bearer token. */
  jti?: string | undefined;
  /** When a credential from an issuer was issued, which decides whether a revocation covers it. */
  issuedAtMs?: number | undefined;
};

/** Everything that the store knows about the person with a given name. */
export type PersonCredentials = {
  /** The given name, and the other names that the same issuer account goes by. */
  names: ReadonlySet<string>;
  identities: readonly SignInIdentity[];
  signIns: ApiTokenRecord[];
  /** The API tokens that have one of the names or are named after one, or that the person created, directly or through other tokens. */
  apiTokens: ApiTokenRecord[];
  /** Whether a credential is the person's own. A token that their API token created for someone else is not. */
  owns(person: Person): boolean;
};

export async function resolvePerson(
  store: Pick<EstateStore, 'getToken'>,
  principal: Principal,
): Promise<Person> {
  const { sub, tokenId, bearer, estateWideRoles, access, groups } = principal;
  if (tokenId === undefined) {
    const teamRoles = access.teams.map(({ role, team }) => ({ role, team }));
    const held = {
      roles: [...estateWideRoles],
      scopedRoles: [...access.scoped],
      ...(teamRoles.length > 0 && { teamRoles }),
      ...(groups && { groups }),
    };
    return { tokens: [{ id: '', sub, tick: 0 }], held, ...bearer };
  }
  const token = await store.getToken(tokenId);
  // A token that was deleted during the request must not pass for a sign-in.
  if (token === undefined) return { tokens: [{ id: tokenId, sub, tick: Number.MAX_SAFE_INTEGER }] };
  return getTokenHolder(token);
}

export function getTokenHolder(token: ApiTokenRecord): Person {
  const { id, sub, tick, identity, madeBy, makers = '[]', roles, scopedRoles, teamRoles, groups } = token;
  if (identity === undefined) return { tokens: [{ id, sub, tick }, ...JSON.parse(makers)], identity: madeBy };
  return {
    tokens: [{ id, sub, tick: 0 }],
    identity,
    issuedAtMs: token.createdAtMs,
    held: {
      roles: [...roles],
      scopedRoles: [...scopedRoles],
      ...(teamRoles && { teamRoles }),
      ...(groups && { groups }),
    },
  };
}

/**
 * Returns the `makers` field for a token that this caller creates: the caller's token, the token that created it, and
 * so on. The list stops at the first token that is older than every protection.
 */
export async function buildCreatorChain(
  store: Pick<EstateStore, 'getToken' | 'listProtections'>,
  principal: Principal,
): Promise<string> {
  const { tokens } = await resolvePerson(store, principal);
  const oldestTick = Math.min(...(await store.listProtections()).map(({ createdTick }) => createdTick));
  const last = tokens.findIndex(({ tick }) => tick < oldestTick);
  return JSON.stringify(last < 0 ? tokens : tokens.slice(0, last + 1));
}

export function isFromIssuer({ tick }: CredentialChainLink): boolean {
  return tick === 0;
}

export function isSameIdentity(
  first: SignInIdentity | undefined,
  second: SignInIdentity | undefined,
): boolean {
  return first !== undefined && first.issuer === second?.issuer && first.subject === second.subject;
}

/** Returns the name on a credential and, for a person who signed in, the name that their bearer tokens have. */
export function listPersonNames({ tokens: [ownToken], identity }: Person): string[] {
  return identity?.kind === 'person' ? [ownToken.sub, toUserName(identity.subject)] : [ownToken.sub];
}

/** With sign-in, an admin must call a token for `ann` or `ann@example.com` something like `token/ann`. */
export function isTokenNamedAfter(sub: string | undefined, names: ReadonlySet<string>): boolean {
  if (!sub?.startsWith(API_TOKEN_NAME_PREFIX)) return false;
  const holder = sub.slice(API_TOKEN_NAME_PREFIX.length);
  return [...names].some((name) => name === holder || name.startsWith(`${holder}@`));
}

/**
 * Finds a person by user name, or by their subject at the issuer.
 * @param tokens all token records
 * @param knownPeople credentials known from elsewhere, such as proposals, because expired sign-ins are not kept
 */
export function findPersonCredentials(
  user: string,
  tokens: readonly ApiTokenRecord[],
  knownPeople: readonly Person[] = [],
): PersonCredentials {
  const names = new Set([toUserName(user)]);
  const credentials = tokens.filter((token) => !isRevocation(token) && token.parentId === undefined);
  const accounts = [...credentials.map(getTokenHolder), ...knownPeople].flatMap(
    ({ tokens: chain, identity }) =>
      identity === undefined ? [] : [{ identity, name: chain.find(isFromIssuer)?.sub }],
  );
  const identities = accounts
    .filter(({ identity, name }) => identity.subject === user || (name !== undefined && names.has(name)))
    .map(({ identity }) => identity)
    .filter(
      (identity, index, candidates) =>
        candidates.findIndex((other) => isSameIdentity(identity, other)) === index,
    );
  const isTheirs = (identity: SignInIdentity | undefined) =>
    identities.some((candidate) => isSameIdentity(candidate, identity));
  for (const { identity, name } of accounts) {
    if (identity.kind !== 'person' || !isTheirs(identity)) continue;
    names.add(toUserName(identity.subject));
    if (name !== undefined) names.add(name);
  }
  const owns = ({ tokens: [ownToken], identity }: Person) => names.has(ownToken.sub) || isTheirs(identity);

  const apiTokens = new Map<string, ApiTokenRecord>();
  // A stored chain may be cut short, so go from old to new and follow each token's creator as well.
  for (const token of credentials
    .filter((credential) => !isSignIn(credential))
    .sort((a, b) => a.tick - b.tick)) {
    const holder = getTokenHolder(token);
    if (
      owns(holder) ||
      holder.tokens.some(
        ({ id, sub }) => names.has(sub) || isTokenNamedAfter(sub, names) || apiTokens.has(id),
      )
    )
      apiTokens.set(token.id, token);
  }
  const signIns = credentials.filter((token) => isSignIn(token) && owns(getTokenHolder(token)));
  return { names, identities, signIns, apiTokens: [...apiTokens.values()], owns };
}

/**
 * Picks the API tokens that are a person's own, as opposed to those that they created under other names.
 * @param isKnown whether anyone goes by the name, without which `token/ann` is only a guess for `ann@example.com`
 */
export function listOwnApiTokens(
  { names, apiTokens, owns }: PersonCredentials,
  tokens: readonly ApiTokenRecord[],
  isKnown: boolean,
): ApiTokenRecord[] {
  const otherNames = new Set(
    tokens
      .flatMap((token) => getTokenHolder(token).tokens.filter(isFromIssuer))
      .flatMap(({ sub }) => (names.has(sub) ? [] : sub)),
  );
  return apiTokens.filter((token) => {
    const { sub } = token;
    if ([...names].some((name) => sub === name || sub === `${API_TOKEN_NAME_PREFIX}${name}`)) return true;
    if (!isKnown || !isTokenNamedAfter(sub, names)) return false;
    return owns(getTokenHolder(token)) || !isTokenNamedAfter(sub, otherNames);
  });
}

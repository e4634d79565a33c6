// A proposal can wait for days, so its author and approvers are checked again whenever it is planned.
import { ColonnadeError, permissionsOf } from '@colonnade/contracts';
import { type ApiTokenRecord, deferredOf, type EstateStore, type PillarPlace } from '@colonnade/estate-store';
import type { HeldRoles } from '@colonnade/identity';
import { isEnded, isLive, isSignIn } from '../auth/api-token.ts';
import { type Principal, rightsOf } from '../auth/authenticate.ts';
import { isFromIssuer, isSameIdentity, namesOf } from '../auth/person.ts';
import { isRevoked } from '../auth/revocations.ts';
import { type Access, findDenial, requireOn } from '../auth/rights.ts';
import { asApplier } from '../git/rights.ts';
import type { PlaceParts } from '../pipeline/checks/places.ts';
import { requireProposalRights } from '../pipeline/checks/rights.ts';
import { isApprover, nameOf, type Person } from './people.ts';
import type { Planned } from './plan.ts';
import type { Proposal } from './proposal.ts';
import { type Reviewer, refuseApply } from './rights.ts';

type Parts = PlaceParts & {
  store: Pick<EstateStore, 'getToken' | 'listTokens' | 'getRepository'> & Access['tree'];
};
type Refusal = ColonnadeError | undefined;

/** `deleted` is an API token that is gone. `unknown` is a sign-in whose roles 0.3.0 did not record. */
type Standing = HeldRoles | ApiTokenRecord | 'deleted' | 'revoked' | 'unknown';

/** Plans a proposal with only the approvals that still count, and reports it if the author has lost the right to it. */
export async function planWithStanding(
  parts: Parts,
  proposal: Proposal,
  plan: (proposal: Proposal) => Promise<Planned>,
): Promise<Planned> {
  const standingOf = createStandings(parts.store);
  const standings = await Promise.all(proposal.approvals.map(({ person, atMs }) => standingOf(person, atMs)));
  const approvals = proposal.approvals.filter((_, at) => mayStillApprove(standings[at] as Standing));
  const planned = await plan({ ...proposal, approvals });
  if (planned.problem !== undefined) return planned;
  const standing = await standingOf(proposal.author, proposal.createdAtMs);
  return { ...planned, problem: await refuseAuthor(parts, proposal, planned, standing) };
}

/**
 * An approver applies a proposal with its author's rights, and so does a secret-reader who finishes a move, because
 * there may be no protection to name an approver. The author needs those rights in the credential that they use now.
 */
export async function refuseApplier(
  parts: Parts,
  reviewer: Reviewer,
  proposal: Proposal,
  planned: Planned,
): Promise<Refusal> {
  const protections = planned.needs.map(({ protection }) => protection);
  const finishesMove =
    reviewer.principal.access.whole.has('secret:reveal') &&
    planned.content.mutations.some((one) => deferredOf(one)?.step === 'move');
  if (finishesMove || protections.some((one) => isApprover(one, reviewer.person))) return undefined;
  return (
    refuseApply(reviewer, proposal, protections) ??
    (await findMissingRight(parts, reviewer.principal, proposal, planned))
  );
}

/**
 * Checks the author of a proposed secret that a repository's files take, which bypasses the proposal's own apply.
 * @returns whether the author may still write the pillar
 */
export async function mayStillWrite(
  store: Parts['store'],
  { author, createdAtMs }: Pick<Proposal, 'author' | 'createdAtMs'>,
  place: PillarPlace,
): Promise<boolean> {
  const standing = await createStandings(store)(author, createdAtMs);
  if (typeof standing === 'string') return standing === 'unknown';
  return !(await findDenial(() => requireOn(rightsOf(standing, store), 'pillar:write', place)));
}

/** Returns a function that finds the current roles of someone who used a credential at `sinceMs`. */
function createStandings(store: Parts['store']) {
  let listed: Promise<readonly ApiTokenRecord[]> | undefined;
  return async (person: Person, sinceMs: number): Promise<Standing> => {
    const { tokens, identity, held, jti, issuedAtMs = sinceMs } = person;
    const [own] = tokens;
    if (!isFromIssuer(own)) {
      const token = await store.getToken(own.id);
      return token === undefined || isEnded(token) ? 'deleted' : token;
    }
    // Check again, because revocations from 0.3.0 withdrew nothing, and newer ones miss requests in flight.
    const [sub = own.sub, signInName] = namesOf(person);
    if (await isRevoked(store, { sub, signInName, jti, issuedAtMs })) return 'revoked';
    // Bearer tokens get their roles from another file, so a sign-in says nothing about them.
    if (own.id === '') return held ?? 'unknown';
    listed ??= store.listTokens();
    const newest = (await listed)
      .filter(
        (one) =>
          isSameIdentity(one.identity, identity) && (identity?.kind === 'person' || one.sub === own.sub),
      )
      .filter((one) => held === undefined || one.createdAtMs >= sinceMs)
      .sort((a, b) => b.createdAtMs - a.createdAtMs)[0];
    return newest ?? held ?? 'unknown';
  };
}

/** An approval ends when its API token expires, whereas a proposal outlives the token of its author. */
function mayStillApprove(standing: Standing): boolean {
  if (typeof standing === 'string') return standing === 'unknown';
  const hasExpired = 'hash' in standing && !isSignIn(standing) && !isLive(standing, Date.now());
  return !hasExpired && permissionsOf(standing.roles).has('estate:read');
}

async function refuseAuthor(
  parts: Parts,
  proposal: Proposal,
  planned: Planned,
  standing: Standing,
): Promise<Refusal> {
  if (standing === 'unknown') return undefined;
  const { author } = proposal;
  const sub = nameOf(author);
  const lost = `its author, ${sub}, can no longer make this change`;
  const advice = 'Close the proposal and propose again';
  if (typeof standing === 'string') {
    const why = standing === 'revoked' ? 'their access was revoked' : 'their token was deleted';
    return new ColonnadeError('forbidden', `${lost}: ${why}. ${advice}`);
  }
  const identity = isFromIssuer(author.tokens[0]) ? author.identity : undefined;
  const caller = { sub, identity, ...rightsOf(standing, parts.store) } as Principal;
  const cause = await findMissingRight(parts, caller, proposal, planned);
  return cause && new ColonnadeError('forbidden', `${lost}: ${cause.message}. ${advice}`, { cause });
}

function findMissingRight(
  parts: Parts,
  caller: Principal,
  { repository }: Proposal,
  { change, outcome }: Planned,
): Promise<Refusal> {
  return findDenial(async () => {
    const principal =
      repository === undefined ? caller : asApplier(caller, await parts.store.getRepository(repository));
    if (outcome !== undefined) await requireProposalRights(parts, principal, change.door, outcome);
  });
}

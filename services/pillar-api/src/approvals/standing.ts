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

type Deps = PlaceParts & {
  store: Pick<EstateStore, 'getToken' | 'listTokens' | 'getRepository'> & Access['tree'];
};
type OptionalRefusal = ColonnadeError | undefined;

/** `deleted` is an API token that is gone. `unknown` is a sign-in whose roles 0.3.0 did not record. */
type CredentialStatus = HeldRoles | ApiTokenRecord | 'deleted' | 'revoked' | 'unknown';

/** Plans a proposal with only the approvals that still count, and reports it if the author has lost the right to it. */
export async function planWithStanding(
  deps: Deps,
  proposal: Proposal,
  plan: (proposal: Proposal) => Promise<Planned>,
): Promise<Planned> {
  const readStatus = createStatusReader(deps.store);
  const statuses = await Promise.all(proposal.approvals.map(({ person, atMs }) => readStatus(person, atMs)));
  const approvals = proposal.approvals.filter((_, index) =>
    canStillApprove(statuses[index] as CredentialStatus),
  );
  const planned = await plan({ ...proposal, approvals });
  if (planned.problem !== undefined) return planned;
  const status = await readStatus(proposal.author, proposal.createdAtMs);
  return { ...planned, problem: await findAuthorRefusal(deps, proposal, planned, status) };
}

/**
 * An approver applies a proposal with its author's rights, and so does a secret-reader who finishes a move, because
 * there may be no protection to name an approver. The author needs those rights in the credential that they use now.
 */
export async function refuseApplier(
  deps: Deps,
  reviewer: Reviewer,
  proposal: Proposal,
  planned: Planned,
): Promise<OptionalRefusal> {
  const protections = planned.needs.map(({ protection }) => protection);
  const finishesMove =
    reviewer.principal.access.whole.has('secret:reveal') &&
    planned.content.mutations.some((mutation) => deferredOf(mutation)?.step === 'move');
  if (finishesMove || protections.some((protection) => isApprover(protection, reviewer.person)))
    return undefined;
  return (
    refuseApply(reviewer, proposal, protections) ??
    (await findMissingRight(deps, reviewer.principal, proposal, planned))
  );
}

/**
 * Checks the author of a proposed secret that a repository's files take, which bypasses the proposal's own apply.
 * @returns whether the author may still write the pillar
 */
export async function mayStillWrite(
  store: Deps['store'],
  { author, createdAtMs }: Pick<Proposal, 'author' | 'createdAtMs'>,
  place: PillarPlace,
): Promise<boolean> {
  const status = await createStatusReader(store)(author, createdAtMs);
  if (typeof status === 'string') return status === 'unknown';
  return !(await findDenial(() => requireOn(rightsOf(status, store), 'pillar:write', place)));
}

/** Returns a function that finds the current roles of someone who used a credential at `sinceMs`. */
function createStatusReader(store: Deps['store']) {
  let allTokens: Promise<readonly ApiTokenRecord[]> | undefined;
  return async (person: Person, sinceMs: number): Promise<CredentialStatus> => {
    const { tokens, identity, held, jti, issuedAtMs = sinceMs } = person;
    const [ownToken] = tokens;
    if (!isFromIssuer(ownToken)) {
      const token = await store.getToken(ownToken.id);
      return token === undefined || isEnded(token) ? 'deleted' : token;
    }
    // Check again, because revocations from 0.3.0 withdrew nothing, and newer ones miss requests in flight.
    const [sub = ownToken.sub, signInName] = namesOf(person);
    if (await isRevoked(store, { sub, signInName, jti, issuedAtMs })) return 'revoked';
    // Bearer tokens get their roles from another file, so a sign-in says nothing about them.
    if (ownToken.id === '') return held ?? 'unknown';
    allTokens ??= store.listTokens();
    const newest = (await allTokens)
      .filter(
        (token) =>
          isSameIdentity(token.identity, identity) &&
          (identity?.kind === 'person' || token.sub === ownToken.sub),
      )
      .filter((token) => held === undefined || token.createdAtMs >= sinceMs)
      .sort((a, b) => b.createdAtMs - a.createdAtMs)[0];
    return newest ?? held ?? 'unknown';
  };
}

/** An approval ends when its API token expires, whereas a proposal outlives the token of its author. */
function canStillApprove(status: CredentialStatus): boolean {
  if (typeof status === 'string') return status === 'unknown';
  const hasExpired = 'hash' in status && !isSignIn(status) && !isLive(status, Date.now());
  return !hasExpired && permissionsOf(status.roles).has('estate:read');
}

async function findAuthorRefusal(
  deps: Deps,
  proposal: Proposal,
  planned: Planned,
  status: CredentialStatus,
): Promise<OptionalRefusal> {
  if (status === 'unknown') return undefined;
  const { author } = proposal;
  const sub = nameOf(author);
  const summary = `its author, ${sub}, can no longer make this change`;
  const advice = 'Close the proposal and propose again';
  if (typeof status === 'string') {
    const reason = status === 'revoked' ? 'their access was revoked' : 'their token was deleted';
    return new ColonnadeError('forbidden', `${summary}: ${reason}. ${advice}`);
  }
  const identity = isFromIssuer(author.tokens[0]) ? author.identity : undefined;
  const caller = { sub, identity, ...rightsOf(status, deps.store) } as Principal;
  const cause = await findMissingRight(deps, caller, proposal, planned);
  return cause && new ColonnadeError('forbidden', `${summary}: ${cause.message}. ${advice}`, { cause });
}

function findMissingRight(
  deps: Deps,
  caller: Principal,
  { repository }: Proposal,
  { change, outcome }: Planned,
): Promise<OptionalRefusal> {
  return findDenial(async () => {
    const principal =
      repository === undefined ? caller : asApplier(caller, await deps.store.getRepository(repository));
    if (outcome !== undefined) await requireProposalRights(deps, principal, change.door, outcome);
  });
}

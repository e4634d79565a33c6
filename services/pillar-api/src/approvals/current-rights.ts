// A proposal can wait for days, so its author and approvers are checked again whenever it is planned.
import {
  ColonnadeError,
  resolveTeamRoles,
  type SignInSettings,
  type TeamGrant,
  type Teams,
} from '@colonnade/contracts';
import type { ApiTokenRecord, PillarAddress } from '@colonnade/estate-store';
import type { GrantedRoles } from '@colonnade/identity';
import { isForceExpired, isSignIn, isTokenLive } from '../auth/api-token.ts';
import { computeRights, type Principal } from '../auth/authenticate.ts';
import { isFromIssuer, isSameIdentity, listPersonNames } from '../auth/person.ts';
import { isRevoked } from '../auth/revocations.ts';
import { catchForbiddenError, requirePermissionOn } from '../auth/rights.ts';
import type { Estate } from '../estate/estate.ts';
import { authorizeApplier } from '../git/repository-permissions.ts';
import type { NewReadersDeps } from '../pipeline/checks/new-readers.ts';
import { authorizeProposal } from '../pipeline/checks/permissions.ts';
import type { SecretPlacementDeps } from '../pipeline/checks/secret-placement.ts';
import { withApproverGroups } from './approver-groups.ts';
import { isEstateReader } from './approver-roles.ts';
import { canFinishMoves } from './deferred.ts';
import { getPersonName, isApprover, type Person } from './people.ts';
import { computeApprovalRequirement, type PlannedProposal } from './plan.ts';
import type { Proposal } from './proposal.ts';
import { findApplyRefusal, type Reviewer } from './rights.ts';
import { findReviewableProtections } from './team-review.ts';

type Deps = SecretPlacementDeps &
  Pick<NewReadersDeps, 'listSignInRoles'> & {
    store: Estate['store'];
    signInSettings?: SignInSettings | undefined;
  };
type OptionalRefusal = ColonnadeError | undefined;

/** `deleted` is an API token that is gone. `unknown` is a sign-in whose roles the proposal does not record. */
type CredentialStatus = GrantedRoles | ApiTokenRecord | 'deleted' | 'revoked' | 'unknown';

/** `teams` is set if the approver reads only through them. */
type CurrentApproval = Proposal['approvals'][number] & { teams: readonly TeamGrant[] | undefined };

/** Plans a proposal with only the approvals that still count, and reports it if the author has lost the right to it. */
export async function planWithCurrentRights(
  deps: Deps,
  proposal: Proposal,
  plan: (proposal: Proposal) => Promise<PlannedProposal>,
): Promise<PlannedProposal> {
  const readStatus = createStatusReader(deps.store);
  const approvals: CurrentApproval[] = [];
  for (const approval of proposal.approvals) {
    const status = await readStatus(approval.person, approval.person.issuedAtMs ?? approval.atMs);
    if (!isStillValid(status)) continue;
    const granted = typeof status === 'string' ? undefined : status;
    const person = withApproverGroups(approval.person, granted ?? {}, deps.signInSettings);
    const needsTeam = granted !== undefined && !isEstateReader(granted);
    const teams = needsTeam
      ? resolveTeamRoles(deps.signInSettings?.teams ?? {}, granted.teamRoles)
      : undefined;
    if (teams?.length !== 0) approvals.push({ ...approval, person, teams });
  }
  const planned = await dropUnreviewedApprovals(
    deps,
    proposal,
    approvals,
    await plan({ ...proposal, approvals }),
  );
  if (planned.problem !== undefined) return planned;
  const status = await readStatus(proposal.author, proposal.createdAtMs);
  return { ...planned, problem: await findAuthorRefusal(deps, proposal, planned, status) };
}

/** A team's approval counts only under the protections where it can still review the plan. */
async function dropUnreviewedApprovals(
  { store }: Deps,
  proposal: Proposal,
  approvals: readonly CurrentApproval[],
  planned: PlannedProposal,
): Promise<PlannedProposal> {
  const reviewable = new Map<CurrentApproval, ReadonlySet<string>>();
  for (const approval of approvals)
    if (approval.teams !== undefined && approval.digest === planned.digest)
      reviewable.set(
        approval,
        (await findReviewableProtections(store, approval.teams, planned.outcome)).reviewable,
      );
  if (reviewable.size === 0) return planned;
  const needs = planned.needs.map(({ protection }) => {
    const counted = approvals.filter((approval) => reviewable.get(approval)?.has(protection.id) ?? true);
    return computeApprovalRequirement(protection, { ...proposal, approvals: counted }, planned.digest);
  });
  return { ...planned, needs };
}

/**
 * An approver applies a proposal with its author's rights, and so does a secret-reader who finishes a move, because
 * there may be no protection to name an approver. The author needs those rights in the credential that they use now.
 */
export async function findApplierRefusal(
  deps: Deps,
  reviewer: Reviewer,
  proposal: Proposal,
  planned: PlannedProposal,
): Promise<OptionalRefusal> {
  const protections = planned.needs.map(({ protection }) => protection);
  const finishesMove = await canFinishMoves(deps, reviewer.principal, planned.outcome);
  if (finishesMove || protections.some((protection) => isApprover(protection, reviewer.person)))
    return undefined;
  return (
    findApplyRefusal(reviewer, proposal, protections) ??
    (await findMissingRight(deps, reviewer.principal, proposal, planned))
  );
}

/**
 * Checks the author of a proposed secret that a repository's files take, which bypasses the proposal's own apply.
 * @returns whether the author may still write the pillar
 */
export async function canAuthorStillWrite(
  store: Deps['store'],
  { author, createdAtMs }: Pick<Proposal, 'author' | 'createdAtMs'>,
  address: PillarAddress,
  teams?: Teams,
): Promise<boolean> {
  const status = await createStatusReader(store)(author, createdAtMs);
  if (typeof status === 'string') return status === 'unknown';
  return !(await catchForbiddenError(() =>
    requirePermissionOn(computeRights(status, store, teams), 'pillar:write', address),
  ));
}

/** Returns a function that finds the current roles of someone who used a credential at `sinceMs`. */
function createStatusReader(store: Deps['store']) {
  let allTokens: Promise<readonly ApiTokenRecord[]> | undefined;
  return async (person: Person, sinceMs: number): Promise<CredentialStatus> => {
    const { tokens, identity, held, jti, issuedAtMs = sinceMs } = person;
    const [ownToken] = tokens;
    if (!isFromIssuer(ownToken)) {
      const token = await store.getToken(ownToken.id);
      return token === undefined || isForceExpired(token) ? 'deleted' : token;
    }
    // Check again, because a revocation misses requests in flight.
    const [sub = ownToken.sub, signInName] = listPersonNames(person);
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
function isStillValid(status: CredentialStatus): boolean {
  if (typeof status === 'string') return status === 'unknown';
  return !('hash' in status) || isSignIn(status) || isTokenLive(status, Date.now());
}

async function findAuthorRefusal(
  deps: Deps,
  proposal: Proposal,
  planned: PlannedProposal,
  status: CredentialStatus,
): Promise<OptionalRefusal> {
  if (status === 'unknown') return undefined;
  const { author } = proposal;
  const sub = getPersonName(author);
  const summary = `its author, ${sub}, can no longer make this change`;
  const advice = 'Close the proposal and propose again';
  if (typeof status === 'string') {
    const reason = status === 'revoked' ? 'their access was revoked' : 'their token was deleted';
    return new ColonnadeError('forbidden', `${summary}: ${reason}. ${advice}`);
  }
  const identity = isFromIssuer(author.tokens[0]) ? author.identity : undefined;
  const caller = {
    sub,
    identity,
    ...computeRights(status, deps.store, deps.signInSettings?.teams),
  } as Principal;
  const cause = await findMissingRight(deps, caller, proposal, planned);
  return cause && new ColonnadeError('forbidden', `${summary}: ${cause.message}. ${advice}`, { cause });
}

function findMissingRight(
  deps: Deps,
  caller: Principal,
  { repository }: Proposal,
  { change, outcome }: PlannedProposal,
): Promise<OptionalRefusal> {
  return catchForbiddenError(async () => {
    const principal =
      repository === undefined
        ? caller
        : authorizeApplier(
            caller,
            await deps.store.getRepository(repository),
            deps.signInSettings?.teams ?? {},
          );
    if (outcome !== undefined) await authorizeProposal(deps, principal, change.door, outcome);
  });
}

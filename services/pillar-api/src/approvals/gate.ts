import {
  APPROVAL_EXEMPT_WRITE_KINDS,
  ATTRIBUTED_USERS_ANNOTATION,
  ColonnadeError,
  EMERGENCY_ANNOTATION,
  PROPOSAL_ANNOTATION,
  PROTECTIONS_ANNOTATION,
} from '@colonnade/contracts';
import {
  type EstateStore,
  HeldError,
  listApprovalExemptUsers,
  type ProtectionExemption,
  type ProtectionRecord,
} from '@colonnade/estate-store';
import { resolvePerson } from '../auth/person.ts';
import { annotateAudit, recordAuditResult } from '../estate/audit-annotations.ts';
import { catchHeldError, waitForTrialWrite } from '../estate/held-writes.ts';
import { type ApprovalGate, type GatedWrite, NoEmergency, Waiting } from '../estate/pipeline-types.ts';
import { maskProtections } from '../estate/protection-visibility.ts';
import { isTrustedToApply } from '../git/repository-permissions.ts';
import { describeChanges } from './describe.ts';
import { createProposal, type DraftDeps, draftProposal } from './draft.ts';
import { describeHeldWrite } from './held-message.ts';
import { isListedPerson, listTokenCreators, type Person } from './people.ts';
import { buildProposalWrite, viewProposal } from './proposal.ts';

type CallerRequest = NonNullable<GatedWrite<unknown>['actor']['request']>;

/** Decides whether a user's write is committed, held, turned into a proposal or committed as an emergency. */
export function createApprovalGate(estate: DraftDeps): ApprovalGate {
  const { store } = estate;

  /**
   * Stores the write as a proposal.
   * @throws Waiting always, with the new proposal
   */
  async function holdAsProposal(
    attempt: GatedWrite<unknown>,
    author: Person,
    protections: readonly ProtectionRecord[],
  ): Promise<never> {
    const { isForGit } = attempt.actor;
    const proposal = await createProposal(estate, { ...attempt.offer(), author, protections, isForGit });
    annotateAudit({ [PROPOSAL_ANNOTATION]: proposal.id });
    throw new Waiting(
      viewProposal({
        ...proposal,
        protections: await maskProtections(store, attempt.viewer, proposal.protections),
      }),
    );
  }

  async function writeEmergency<R>(
    attempt: GatedWrite<R>,
    { principal }: CallerRequest,
    author: Person,
  ): Promise<R> {
    const protections = await findHoldingProtections(store, attempt, author);
    const isAdmin = principal.access.estateWide.has('review:write');
    if (!isAdmin && protections.length === 0) throw new NoEmergency();
    annotateAudit({ [EMERGENCY_ANNOTATION]: 'true' });
    if (
      !isAdmin &&
      !protections.every((protection) => isListedPerson(protection.onCall, protection, author))
    ) {
      const ids = (await maskProtections(store, attempt.viewer, protections)).map(({ id }) => id);
      const allowedUsers = `an admin or someone on call for ${ids.join(' and ')}`;
      throw new ColonnadeError('forbidden', `only ${allowedUsers} can write in an emergency`, {
        field: 'emergency',
      });
    }
    const draft = { ...attempt.offer(), author, protections, skipped: await attempt.findSkipped() };
    const rows = await describeChanges(store, draft.records);
    const proposal = draftProposal(draft, rows, 'overridden');
    annotateAudit({ [PROPOSAL_ANNOTATION]: proposal.id });
    const record = buildProposalWrite(proposal, { type: 'proposal.overridden', by: principal.sub });
    return await attempt.commit({ passes: protections.map(toProtectionExemption) }, record);
  }

  /**
   * Retries a held write with the passes that the caller qualifies for. A protection lets it through if it trusts the
   * caller, or if the caller is the CI job of a repository whose reviews it accepts.
   */
  async function retryHeldWrite<R>(
    attempt: GatedWrite<R>,
    request: CallerRequest,
    heldError: HeldError,
  ): Promise<R> {
    const { principal } = request;
    const person = await resolvePerson(store, principal);
    const protections = await readProtections(store, heldError.protections, person);
    const { repository } = attempt.offer();
    const via = repository && isTrustedToApply(principal, repository) ? repository.id : undefined;
    const passes = protections.flatMap((protection): ProtectionExemption[] => {
      if (via !== undefined && protection.via === via) return [toProtectionExemption(protection)];
      const only = APPROVAL_EXEMPT_WRITE_KINDS.filter((kind) =>
        isListedPerson(listApprovalExemptUsers(protection, kind), protection, person),
      );
      return only.length > 0 ? [{ ...toProtectionExemption(protection), only }] : [];
    });
    const outcome = passes.length === 0 ? heldError : await catchHeldError(attempt.commit({ passes }));
    if (!(outcome instanceof HeldError)) return outcome;
    if (repository !== undefined) return await holdAsProposal(attempt, person, protections);
    recordAuditResult('held');
    const holding = protections.filter(({ id }) => outcome.protections.includes(id));
    const shown = await maskProtections(store, attempt.viewer, holding);
    const cause = shown === holding ? outcome : new HeldError(shown.map(({ id }) => id));
    throw new ColonnadeError('conflict', describeHeldWrite(cause, protections, attempt, person), {
      field: 'protection',
      cause,
    });
  }

  return async (attempt) => {
    const { way, request } = attempt.actor;
    if (request === undefined) return await attempt.commit({});
    if (way === 'write') {
      const outcome = await catchHeldError(attempt.commit({}));
      return outcome instanceof HeldError ? await retryHeldWrite(attempt, request, outcome) : outcome;
    }
    const person = await resolvePerson(store, request.principal);
    if (way === 'emergency') return await writeEmergency(attempt, request, person);
    return await holdAsProposal(attempt, person, await findHoldingProtections(store, attempt, person));
  };
}

export function toProtectionExemption({ id, tick }: ProtectionRecord): ProtectionExemption {
  return { id, tick };
}

/**
 * Finds the protections that would hold a write, by running it in the store and rolling it back.
 * @param caller used for the write's audit record
 * @throws whatever the write itself would throw
 */
async function findHoldingProtections(
  store: Pick<EstateStore, 'listProtections'>,
  { commit }: Pick<GatedWrite<unknown>, 'commit'>,
  caller: Person,
): Promise<ProtectionRecord[]> {
  return await readProtections(
    store,
    (await waitForTrialWrite(commit({ isTrial: true }))).protections,
    caller,
  );
}

async function readProtections(
  store: Pick<EstateStore, 'listProtections'>,
  ids: readonly string[],
  caller: Person,
): Promise<ProtectionRecord[]> {
  const protections = (await store.listProtections()).filter(({ id }) => ids.includes(id));
  annotateHeldWrite(protections, caller);
  return protections;
}

export function annotateHeldWrite(protections: readonly ProtectionRecord[], caller: Person): void {
  if (protections.length > 0)
    annotateAudit({ [PROTECTIONS_ANNOTATION]: protections.map(({ id }) => id).join() });
  const creators = new Set(protections.flatMap((protection) => listTokenCreators(protection, caller)));
  if (creators.size > 0) annotateAudit({ [ATTRIBUTED_USERS_ANNOTATION]: [...creators].join() });
}

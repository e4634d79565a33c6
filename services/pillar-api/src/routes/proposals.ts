import {
  ColonnadeError,
  missingRecordErrorOptions,
  PLAN_DIGEST_ANNOTATION,
  PROPOSAL_ANNOTATION,
  type ProposalPlan,
  type ProposalView,
  RESULT_ANNOTATION,
  type Rights,
  resolveTeamRoles,
} from '@colonnade/contracts';
import {
  hasEnoughApprovals,
  type ProposalTransition,
  prepareApply,
  requireApprovals,
} from '../approvals/apply.ts';
import { resolvePersonWithGroups } from '../approvals/approver-groups.ts';
import { findApplierRefusal, planWithCurrentRights } from '../approvals/current-rights.ts';
import { canFinishMoves, canRunDeferredSteps } from '../approvals/deferred.ts';
import { describeChanges } from '../approvals/describe.ts';
import {
  createUnacknowledgedEmergencyReader,
  omitUnacknowledgedAdditions,
} from '../approvals/emergencies.ts';
import { annotateHeldWrite } from '../approvals/gate.ts';
import { buildKeptContent, readProposedValues } from '../approvals/kept-values.ts';
import { buildProposalNotes, buildUnreviewableNotes } from '../approvals/notes.ts';
import {
  buildOutdatedNotes,
  describeChangesFromBase,
  viewProposalWithFreshness,
} from '../approvals/outdated.ts';
import { getPersonName } from '../approvals/people.ts';
import { createNotOpenError, type PlannedProposal, planProposal } from '../approvals/plan.ts';
import {
  acknowledgeEmergency,
  buildProposalWrite,
  endProposal,
  isAwaitingReview,
  listAuthors,
  type Proposal,
  viewProposal,
} from '../approvals/proposal.ts';
import { listProposedSecrets } from '../approvals/proposed-secrets.ts';
import {
  canReadEstate,
  findAcknowledgeableProtections,
  findApprovalRefusal,
  findCloseRefusal,
  isAuthor,
  type Reviewer,
} from '../approvals/rights.ts';
import { findReviewableProtections } from '../approvals/team-review.ts';
import { maskPlan, maskProposal } from '../approvals/team-view.ts';
import { readWrittenChanges } from '../approvals/written-changes.ts';
import type { Principal } from '../auth/authenticate.ts';
import { listCollectionHolders } from '../auth/collection-holders.ts';
import { listSignInRoles } from '../auth/sign-in-roles.ts';
import { viewPlanOutcome } from '../effects/coverage.ts';
import { annotateAudit, getCurrentReason } from '../estate/audit-annotations.ts';
import { createRequestlessActor } from '../estate/pipeline-types.ts';
import { createProposalVisibility, type ProposalVisibility } from '../estate/proposal-visibility.ts';
import { parseProposal } from '../estate/stored-proposals.ts';
import { separateMoves } from '../git/change-rows.ts';
import { findDriftWarnings } from '../git/drift-warnings.ts';
import { createRequestQueue } from '../git/request-queue.ts';
import { encodeCursor, fillPage, parseFilteredPageOptions } from '../http/pagination.ts';
import { implement, markIfFiltered, type OperationInput, type Route } from '../http/route.ts';
import { isTeamViewer } from '../minions/merge-access.ts';
import type { RouteDeps } from './deps.ts';

type Input = Pick<OperationInput<'GET /proposals/:id'>, 'principal' | 'params'>;

/** `team` is set if the caller reads through a team, and `isShared` if that team sees the proposal. */
type FoundProposal = {
  proposal: Proposal;
  reviewer: Reviewer;
  team: ProposalVisibility | undefined;
  isShared: boolean;
};

/** Doesn't say whether the proposal exists. */
const NOT_YOUR_PROPOSAL =
  "there is no such proposal among your own. To see or approve other people's, you need a role that can read the whole estate, such as viewer";
const NOT_YOUR_TEAMS_PROPOSAL =
  "there is no such proposal among your team's. One that changes anything that your team may not read needs an approver who can read the whole estate";

/** Routes for proposals, which are writes that wait for a second person's approval. */
export function proposalRoutes(deps: RouteDeps): readonly Route[] {
  const { estate, signInSettings } = deps;
  const enqueue = createRequestQueue();
  const readEmergencies = createUnacknowledgedEmergencyReader(estate);
  const getPermissionDeps = () => ({
    store: estate.store,
    references: deps.references,
    signInSettings,
    listCollectionHolders: (id: string) => listCollectionHolders(id, signInSettings, deps.oidc?.groupRoles),
    listSignInRoles: () => listSignInRoles(signInSettings, deps.oidc?.groupRoles),
  });
  const plan = (proposal: Proposal, viewer?: Rights) =>
    enqueue(proposal.id, () =>
      planWithCurrentRights(getPermissionDeps(), proposal, async (candidate) =>
        planProposal(deps, candidate, await readEmergencies(), viewer),
      ),
    );
  const readTeam = async ({ access }: Principal) =>
    isTeamViewer(access) ? await createProposalVisibility(estate.store, access.teams) : undefined;

  /** A CI job has no roles of its own, and is shown no more than its repository's team. */
  async function readBorrowedTeam(principal: Principal, { repository }: Proposal) {
    if (repository === undefined || canReadEstate(principal)) return undefined;
    const team = (await estate.store.getRepository(repository))?.team?.name;
    if (team === undefined) return undefined;
    const grants = resolveTeamRoles(signInSettings?.teams ?? {}, [{ role: 'viewer', team }]);
    return await createProposalVisibility(estate.store, grants);
  }

  async function find({ principal, params: { id } }: Input): Promise<FoundProposal> {
    const record = await estate.store.getProposal(id);
    const proposal = record && parseProposal(record);
    const team = await readTeam(principal);
    const isShared = proposal !== undefined && (await team?.canSee(proposal)) === true;
    if (proposal === undefined || !(isShared || canReadEstate(principal) || isAuthor(principal, proposal))) {
      const explanation = team ? NOT_YOUR_TEAMS_PROPOSAL : NOT_YOUR_PROPOSAL;
      const message = canReadEstate(principal) ? 'there is no such proposal' : explanation;
      throw new ColonnadeError('not_found', message, missingRecordErrorOptions('proposal'));
    }
    annotateAudit({ [PROPOSAL_ANNOTATION]: id });
    const person = await resolvePersonWithGroups(estate.store, principal, signInSettings);
    return {
      proposal,
      reviewer: { principal, signInSettings, person },
      team: team ?? (await readBorrowedTeam(principal, proposal)),
      isShared,
    };
  }

  /** Returns the proposal as the caller may see it. */
  const mask = ({ reviewer, team }: FoundProposal, proposal: Proposal) =>
    maskProposal(team, proposal, isAuthor(reviewer.principal, proposal));

  /** Tells a reviewer who reads through a team under which protections they can approve a plan. */
  async function withReviewable(
    { reviewer, isShared }: FoundProposal,
    { outcome }: PlannedProposal,
  ): Promise<Reviewer> {
    if (!isShared) return reviewer;
    const { teams } = reviewer.principal.access;
    return { ...reviewer, ...(await findReviewableProtections(estate.store, teams, outcome)) };
  }

  /** Updates a proposal, and retries if someone else changed it first. */
  async function updateProposal(
    input: Input,
    buildTransition: (found: FoundProposal) => Promise<ProposalTransition | ColonnadeError>,
  ) {
    let found!: FoundProposal;
    let transition!: ProposalTransition;
    const { clock } = await estate.submit(async () => {
      found = await find(input);
      const next = await buildTransition(found);
      if (next instanceof ColonnadeError) throw next;
      transition = next;
      return transition.change;
    });
    await transition.finish?.();
    return { body: viewProposal(await mask(found, { ...transition.proposal, tick: clock.tick })) };
  }

  async function erase(found: FoundProposal) {
    const { proposal, reviewer } = found;
    const refusal = findCloseRefusal(reviewer, proposal, proposal.protections);
    if (refusal !== undefined) throw refusal;
    const mutations = [{ kind: 'proposal.erase', id: proposal.id }] as const;
    await estate.write({ by: reviewer.principal.sub, mutations });
    annotateAudit({ [RESULT_ANNOTATION]: 'erased' });
    return { body: viewProposal(await mask(found, proposal)) };
  }

  /**
   * Plans a proposal before it is approved or applied, and adds the plan's digest and protections to the audit record.
   * Refusals must come from `shown`.
   */
  async function planAndAnnotate({ proposal, reviewer, team }: FoundProposal) {
    const planned = await plan(proposal);
    annotateAudit({ [PLAN_DIGEST_ANNOTATION]: planned.digest });
    annotateHeldWrite(listProtections(planned), reviewer.person);
    return { planned, shown: await maskPlan(team, planned, false) };
  }

  return [
    implement('GET /proposals', async ({ principal, query }, reply) => {
      markIfFiltered(reply, principal, 'estate:read');
      const team = await readTeam(principal);
      const { rows, next } = await fillPage<Proposal, string>(
        parseFilteredPageOptions(query, principal.access),
        async (page) => {
          const storedPage = await estate.store.listProposals(query.state, page);
          return { ...storedPage, rows: storedPage.rows.map(parseProposal) };
        },
        async (proposal) =>
          canReadEstate(principal) ||
          isAuthor(principal, proposal) ||
          (await team?.canSee(proposal)) === true,
        ({ id }) => id,
        ({ changes }) => changes.map(({ scope, path }) => scope + path),
      );
      const items: ProposalView[] = [];
      for (const proposal of rows) {
        const viewer = team ?? (await readBorrowedTeam(principal, proposal));
        const shown = await maskProposal(viewer, proposal, isAuthor(principal, proposal));
        items.push(await viewProposalWithFreshness(estate.store, shown));
      }
      return { body: { items, next_cursor: encodeCursor(next) } };
    }),
    implement('GET /proposals/:id', async (input) => {
      const found = await find(input);
      const proposal = await mask(found, found.proposal);
      const writtenChanges = await readWrittenChanges(
        estate.store,
        input.principal,
        proposal,
        found.isShared,
      );
      const values = await readProposedValues(estate.store, input.principal, proposal, {
        isShared: found.isShared,
        mayErase: !findCloseRefusal(found.reviewer, found.proposal, found.proposal.protections),
      });
      const view = await viewProposalWithFreshness(estate.store, proposal);
      return { body: { ...view, written: writtenChanges, ...values } };
    }),
    implement('GET /proposals/:id/effects', async (input) => {
      const found = await find(input);
      const { proposal, team, isShared } = found;
      const viewer = isTeamViewer(input.principal.access) ? input.principal.access : undefined;
      const planned = await maskPlan(team, await plan(proposal, viewer), viewer !== undefined);
      const reviewer = await withReviewable(found, planned);
      const { mutations = [], records = [], pillars = [] } = planned.outcome ?? {};
      const showsDetails = isShared || canReadEstate(input.principal);
      const rows = planned.outcome
        ? await describeChanges(estate.store, records)
        : await describeChangesFromBase(
            estate.store,
            planned.content,
            canReadEstate(input.principal),
            team && ((record) => team.canReadRecords([record])),
          );
      const notes = showsDetails
        ? [
            ...(await buildProposalNotes(deps, proposal, records, team?.canRead)),
            ...(planned.facts?.notes ?? []),
            ...(await buildUnreviewableNotes(deps, planned, reviewer)),
          ]
        : [];
      if (!planned.outcome && showsDetails)
        notes.push(...(await buildOutdatedNotes(estate.store, planned.content, team?.canRead)));
      // An outdated proposal's pillars may have moved to places that its author cannot read.
      const visibleMutations =
        planned.outcome || !canReadEstate(input.principal) ? mutations : planned.content.mutations;
      const secrets = await listProposedSecrets(estate.store, visibleMutations);
      const isAuthorized = await canFinishMoves(getPermissionDeps(), input.principal, planned.outcome);
      const canApply =
        !planned.problem &&
        !(await findApplierRefusal(getPermissionDeps(), reviewer, proposal, planned)) &&
        (await canRunDeferredSteps(estate.store, { ...input, isAuthorized }, mutations));
      const view = toPlanView(planned, proposal, reviewer, { canApply, showsDetails });
      const outcomeView = viewPlanOutcome(view.effects, planned.outcome);
      const { fileSecrets } = proposal;
      const drift =
        outcomeView && proposal.repository === undefined
          ? await findDriftWarnings(estate.store, pillars, !isTeamViewer(input.principal.access))
          : [];
      const outcome = outcomeView && {
        ...outcomeView,
        warnings: drift.length === 0 ? outcomeView.warnings : [...drift, ...(outcomeView.warnings ?? [])],
        secrets: fileSecrets?.secrets,
        secrets_more: fileSecrets?.secrets_more,
      };
      return { body: { ...separateMoves(rows), notes, secrets, ...view, outcome } };
    }),
    implement('POST /proposals/:id/approve', (input) =>
      updateProposal(input, async (found) => {
        const { proposal } = found;
        const { shown } = await planAndAnnotate(found);
        const reviewer = await withReviewable(found, shown);
        const { digest, problem } = shown;
        const refusal = problem ?? findApprovalRefusal(reviewer, proposal, listProtections(shown));
        if (refusal !== undefined) return refusal;
        if (digest !== input.body.digest)
          return new ColonnadeError(
            'precondition_failed',
            'the plan has changed since you read it; read it again',
          );
        const { person } = reviewer;
        const others = proposal.approvals.filter(
          (approval) => getPersonName(approval.person) !== getPersonName(person),
        );
        const approvals = [...others, { person, digest, atMs: Date.now(), reason: getCurrentReason() }];
        return transitionTo(
          { ...proposal, approvals },
          { type: 'proposal.approved', by: getPersonName(person) },
        );
      }),
    ),
    implement('POST /proposals/:id/apply', (input) =>
      updateProposal(input, async (found) => {
        const { proposal, reviewer } = found;
        const { planned, shown } = await planAndAnnotate(found);
        const refusal =
          shown.problem ?? (await findApplierRefusal(getPermissionDeps(), reviewer, proposal, shown));
        if (refusal !== undefined) return refusal;
        requireApprovals(await mask(found, proposal), shown);
        const isAuthorized = await canFinishMoves(getPermissionDeps(), input.principal, planned.outcome);
        return await prepareApply(deps, proposal, planned, { ...input, isAuthorized });
      }),
    ),
    implement('POST /proposals/:id/close', async (input) => {
      const erases = input.query.erase === 'true';
      const found = erases ? await find(input) : undefined;
      if (found?.proposal.state === 'closed') return await erase(found);
      return await updateProposal(input, async ({ proposal, reviewer }) => {
        if (proposal.state !== 'open') return createNotOpenError(proposal);
        const by = input.principal.sub;
        const resolution = isAuthor(input.principal, proposal) ? 'withdrawn' : 'rejected';
        const closed = endProposal(proposal, 'closed', by, getCurrentReason(), resolution);
        const finish = async () => annotateAudit({ [RESULT_ANNOTATION]: resolution });
        const refusal = findCloseRefusal(reviewer, proposal, proposal.protections);
        if (refusal !== undefined) return refusal;
        const kept = erases ? undefined : await buildKeptContent(estate.store, proposal);
        return { ...transitionTo(closed, { type: 'proposal.closed', by }, kept), finish };
      });
    }),
    implement('POST /proposals/:id/acknowledge', (input) =>
      updateProposal(input, async (found) => {
        const { proposal, reviewer, isShared } = found;
        if (proposal.state !== 'overridden' || !isAwaitingReview(proposal))
          return new ColonnadeError(
            'conflict',
            'this is not an emergency change, or it is already acknowledged',
          );
        const by = input.principal.sub;
        const emergencies = await readEmergencies();
        const shown = await mask(found, proposal);
        const protections = shown.protections.map((protection) =>
          omitUnacknowledgedAdditions(protection, emergencies),
        );
        // An emergency has no plan, so reading its changes is all there is to reviewing it.
        const reviewable = isShared ? new Set(protections.map(({ id }) => id)) : undefined;
        const ids = findAcknowledgeableProtections(
          { ...reviewer, reviewable },
          { ...shown, protections },
          await estate.store.listProtections(),
        );
        if (ids instanceof ColonnadeError) return ids;
        const acknowledged = acknowledgeEmergency(proposal, ids, by, getCurrentReason());
        const next = transitionTo(acknowledged, { type: 'proposal.closed', by });
        return acknowledged.ended === undefined ? { ...next, change: { ...next.change, events: [] } } : next;
      }),
    ),
  ];
}

function transitionTo(
  proposal: Proposal,
  event: Parameters<typeof buildProposalWrite>[1],
  content?: string,
): ProposalTransition {
  return {
    proposal,
    change: {
      door: 'settings',
      actor: createRequestlessActor(event.by),
      ...buildProposalWrite(proposal, event, content),
    },
  };
}

function listProtections({ needs }: PlannedProposal) {
  return needs.map(({ protection }) => protection);
}

function toPlanView(
  planned: PlannedProposal,
  proposal: Proposal,
  reviewer: Reviewer,
  { canApply, showsDetails }: { canApply: boolean; showsDetails: boolean },
): Omit<ProposalPlan, 'changes' | 'notes'> {
  const { digest, facts, needs, problem, outcome } = planned;
  const protections = listProtections(planned);
  const groups = protections.flatMap(({ id, approverGroups }) =>
    approverGroups ? [[id, [...approverGroups]]] : [],
  );
  const hasApproved = needs.some(({ approvedBy }) => approvedBy.includes(getPersonName(reviewer.person)));
  const approvalRefusal = findApprovalRefusal(reviewer, proposal, protections);
  const visibleFacts = showsDetails ? facts : undefined;
  return {
    digest,
    effects: visibleFacts?.effects,
    withheld: visibleFacts && (visibleFacts.effects?.withheld ?? outcome?.effects?.withheld),
    newly_protected: visibleFacts?.newlyProtected,
    more_paths: visibleFacts?.morePaths.length ? visibleFacts.morePaths : undefined,
    authors: [...new Set(listAuthors(proposal).map(getPersonName))],
    approver_groups: groups.length === 0 ? undefined : Object.fromEntries(groups),
    needs: needs.map(({ protection: { id, approvers }, approvals, approvedBy }) => {
      return { protection: id, approvals, approvers: [...approvers], approved_by: approvedBy };
    }),
    problems: problem === undefined ? [] : [problem.message],
    approval_refusal: problem || hasApproved || needs.length === 0 ? undefined : approvalRefusal?.message,
    may: {
      approve: !problem && !hasApproved && !approvalRefusal,
      apply: canApply && needs.every(hasEnoughApprovals),
      close: !findCloseRefusal(reviewer, proposal, proposal.protections),
    },
  };
}

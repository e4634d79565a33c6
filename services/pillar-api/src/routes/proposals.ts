import {
  ColonnadeError,
  missingRecordErrorOptions,
  PLAN_DIGEST_ANNOTATION,
  PROPOSAL_ANNOTATION,
  type ProposalPlan,
  type ProposalView,
  RESULT_ANNOTATION,
} from '@colonnade/contracts';
import { hasEnoughApprovals, type ProposalTransition, prepareApply } from '../approvals/apply.ts';
import { findApplierRefusal, planWithCurrentRights } from '../approvals/current-rights.ts';
import { canRunDeferredSteps } from '../approvals/deferred.ts';
import { describeChanges } from '../approvals/describe.ts';
import {
  createUnacknowledgedEmergencyReader,
  omitUnacknowledgedAdditions,
} from '../approvals/emergencies.ts';
import { annotateHeldWrite } from '../approvals/gate.ts';
import { buildProposalNotes } from '../approvals/notes.ts';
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
import { readWrittenChanges } from '../approvals/written-changes.ts';
import type { Principal } from '../auth/authenticate.ts';
import { resolvePerson } from '../auth/person.ts';
import { viewPlanOutcome } from '../effects/coverage.ts';
import { annotateAudit, getCurrentReason } from '../estate/audit-annotations.ts';
import { createRequestlessActor } from '../estate/pipeline-types.ts';
import { parseProposal } from '../estate/stored-proposals.ts';
import { separateMoves } from '../git/change-rows.ts';
import { findDriftWarnings } from '../git/drift-warnings.ts';
import { createRequestQueue } from '../git/request-queue.ts';
import { encodeCursor, fillPage, parsePageOptions } from '../http/pagination.ts';
import { implement, markIfFiltered, type OperationInput, type Route } from '../http/route.ts';
import { isTeamViewer } from '../minions/merge-access.ts';
import type { RouteDeps } from './deps.ts';

type Input = Pick<OperationInput<'GET /proposals/:id'>, 'principal' | 'params'>;

/** Doesn't say whether the proposal exists. */
const NOT_YOUR_PROPOSAL =
  "there is no such proposal among your own. To see or approve other people's, you need a role that can read the whole estate, such as viewer";

/** Routes for proposals, which are writes that wait for a second person's approval. */
export function proposalRoutes(deps: RouteDeps): readonly Route[] {
  const { estate, config, signInSettings } = deps;
  const enqueue = createRequestQueue();
  const readEmergencies = createUnacknowledgedEmergencyReader(estate);
  const getPermissionDeps = () => ({
    store: estate.store,
    references: deps.references,
    teams: deps.signInSettings?.teams,
  });
  const plan = (proposal: Proposal) =>
    enqueue(proposal.id, () =>
      planWithCurrentRights(getPermissionDeps(), proposal, async (candidate) =>
        planProposal(deps, candidate, await readEmergencies()),
      ),
    );
  const isVisible = (principal: Principal, proposal: Proposal) =>
    canReadEstate(principal) || isAuthor(principal, proposal);

  async function find({
    principal,
    params: { id },
  }: Input): Promise<{ proposal: Proposal; reviewer: Reviewer }> {
    const record = await estate.store.getProposal(id);
    const proposal = record && parseProposal(record);
    if (proposal === undefined || !isVisible(principal, proposal))
      throw new ColonnadeError(
        'not_found',
        canReadEstate(principal) ? 'there is no such proposal' : NOT_YOUR_PROPOSAL,
        missingRecordErrorOptions('proposal'),
      );
    annotateAudit({ [PROPOSAL_ANNOTATION]: id });
    return {
      proposal,
      reviewer: { principal, signInSettings, person: await resolvePerson(estate.store, principal) },
    };
  }

  /** Updates a proposal, and retries if someone else changed it first. */
  async function updateProposal(
    input: Input,
    buildTransition: (proposal: Proposal, reviewer: Reviewer) => Promise<ProposalTransition | ColonnadeError>,
  ) {
    let transition!: ProposalTransition;
    const { clock } = await estate.submit(async () => {
      const { proposal, reviewer } = await find(input);
      const next = await buildTransition(proposal, reviewer);
      if (next instanceof ColonnadeError) throw next;
      transition = next;
      return transition.change;
    });
    await transition.finish?.();
    return { body: viewProposal({ ...transition.proposal, tick: clock.tick }) };
  }

  /**
   * Plans a proposal before it is approved or applied, and adds the plan's digest and protections to the audit record.
   */
  async function planAndAnnotate(proposal: Proposal, { person }: Reviewer) {
    const planned = await plan(proposal);
    const protections = planned.needs.map(({ protection }) => protection);
    annotateAudit({ [PLAN_DIGEST_ANNOTATION]: planned.digest });
    annotateHeldWrite(protections, person);
    return { planned, protections };
  }

  return [
    implement('GET /proposals', async ({ principal, query }, reply) => {
      markIfFiltered(reply, principal, 'estate:read');
      const { rows, next } = await fillPage<Proposal, string>(
        parsePageOptions(query),
        async (page) => {
          const storedPage = await estate.store.listProposals(query.state, page);
          return { ...storedPage, rows: storedPage.rows.map(parseProposal) };
        },
        (proposal) => isVisible(principal, proposal),
        ({ id }) => id,
        ({ changes }) => changes.map(({ scope, path }) => scope + path),
      );
      const items: ProposalView[] = [];
      for (const proposal of rows) items.push(await viewProposalWithFreshness(estate.store, proposal));
      return { body: { items, next_cursor: encodeCursor(next) } };
    }),
    implement('GET /proposals/:id', async (input) => {
      const { proposal } = await find(input);
      const writtenChanges = await readWrittenChanges(
        estate.store,
        input.principal,
        proposal,
        config.compatibility,
      );
      return {
        body: { ...(await viewProposalWithFreshness(estate.store, proposal)), written: writtenChanges },
      };
    }),
    implement('GET /proposals/:id/effects', async (input) => {
      const { proposal, reviewer } = await find(input);
      const planned = await plan(proposal);
      const { mutations = [], records = [], pillars = [] } = planned.outcome ?? {};
      const rows = planned.outcome
        ? await describeChanges(estate.store, records, config.compatibility)
        : await describeChangesFromBase(
            estate.store,
            planned.content,
            canReadEstate(input.principal),
            config.compatibility,
          );
      const notes = canReadEstate(input.principal)
        ? [...(await buildProposalNotes(deps, proposal, records)), ...(planned.facts?.notes ?? [])]
        : [];
      if (!planned.outcome && canReadEstate(input.principal))
        notes.push(...(await buildOutdatedNotes(estate.store, planned.content)));
      // An outdated proposal's pillars may have moved to places that its author cannot read.
      const visibleMutations =
        planned.outcome || !canReadEstate(input.principal) ? mutations : planned.content.mutations;
      const secrets = await listProposedSecrets(estate.store, visibleMutations);
      const canApply =
        !planned.problem &&
        !(await findApplierRefusal(getPermissionDeps(), reviewer, proposal, planned)) &&
        (await canRunDeferredSteps(estate.store, input.principal, mutations));
      const view = toPlanView(planned, proposal, reviewer, canApply);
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
      updateProposal(input, async (proposal, reviewer) => {
        const { planned, protections } = await planAndAnnotate(proposal, reviewer);
        const { digest, problem } = planned;
        const refusal = problem ?? findApprovalRefusal(reviewer, proposal, protections);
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
      updateProposal(input, async (proposal, reviewer) => {
        const { planned } = await planAndAnnotate(proposal, reviewer);
        const refusal =
          planned.problem ?? (await findApplierRefusal(getPermissionDeps(), reviewer, proposal, planned));
        return refusal ?? (await prepareApply(deps, proposal, planned, input));
      }),
    ),
    implement('POST /proposals/:id/close', (input) =>
      updateProposal(input, async (proposal, reviewer) => {
        if (proposal.state !== 'open') return createNotOpenError(proposal);
        const by = input.principal.sub;
        const resolution = isAuthor(input.principal, proposal) ? 'withdrawn' : 'rejected';
        const closed = endProposal(proposal, 'closed', by, getCurrentReason(), resolution);
        const finish = async () => annotateAudit({ [RESULT_ANNOTATION]: resolution });
        const next = { ...transitionTo(closed, { type: 'proposal.closed', by }), finish };
        return findCloseRefusal(reviewer, proposal, proposal.protections) ?? next;
      }),
    ),
    implement('POST /proposals/:id/acknowledge', (input) =>
      updateProposal(input, async (proposal, reviewer) => {
        if (proposal.state !== 'overridden' || !isAwaitingReview(proposal))
          return new ColonnadeError(
            'conflict',
            'this is not an emergency change, or it is already acknowledged',
          );
        const by = input.principal.sub;
        const emergencies = await readEmergencies();
        const protections = proposal.protections.map((protection) =>
          omitUnacknowledgedAdditions(protection, emergencies),
        );
        const ids = findAcknowledgeableProtections(
          reviewer,
          { ...proposal, protections },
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
): ProposalTransition {
  return {
    proposal,
    change: {
      door: 'settings',
      actor: createRequestlessActor(event.by),
      ...buildProposalWrite(proposal, event),
    },
  };
}

function toPlanView(
  { digest, facts, needs, problem }: PlannedProposal,
  proposal: Proposal,
  reviewer: Reviewer,
  canApply: boolean,
): Omit<ProposalPlan, 'changes' | 'notes'> {
  const protections = needs.map(({ protection }) => protection);
  const hasApproved = needs.some(({ approvedBy }) => approvedBy.includes(getPersonName(reviewer.person)));
  const visibleFacts = canReadEstate(reviewer.principal) ? facts : undefined;
  return {
    digest,
    effects: visibleFacts?.effects,
    newly_protected: visibleFacts?.newlyProtected,
    more_paths: visibleFacts?.morePaths.length ? visibleFacts.morePaths : undefined,
    authors: [...new Set(listAuthors(proposal).map(getPersonName))],
    needs: needs.map(({ protection: { id, approvers }, approvals, approvedBy }) => {
      return { protection: id, approvals, approvers: [...approvers], approved_by: approvedBy };
    }),
    problems: problem === undefined ? [] : [problem.message],
    may: {
      approve: !problem && !hasApproved && !findApprovalRefusal(reviewer, proposal, protections),
      apply: canApply && needs.every(hasEnoughApprovals),
      close: !findCloseRefusal(reviewer, proposal, proposal.protections),
    },
  };
}

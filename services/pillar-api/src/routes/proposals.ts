import {
  AUDIT_DIGEST,
  AUDIT_PROPOSAL,
  AUDIT_RESULT,
  ColonnadeError,
  missing,
  type ProposalPlan,
  type ProposalView,
} from '@colonnade/contracts';
import { isMet, prepareApply, type Transition } from '../approvals/apply.ts';
import { mayRunDeferred } from '../approvals/deferred.ts';
import { describeChanges } from '../approvals/describe.ts';
import { asReviewed, createEmergencyReader } from '../approvals/emergencies.ts';
import { annotateHeld } from '../approvals/gate.ts';
import { notesOnProposal } from '../approvals/notes.ts';
import { describeOutdated, notesOnOutdated, viewCurrent } from '../approvals/outdated.ts';
import { nameOf } from '../approvals/people.ts';
import { notOpen, type Planned, planProposal } from '../approvals/plan.ts';
import {
  acknowledge,
  authorsOf,
  endProposal,
  isWaiting,
  type Proposal,
  putProposal,
  viewProposal,
} from '../approvals/proposal.ts';
import { listProposedSecrets } from '../approvals/proposed-secrets.ts';
import {
  findAcknowledgeable,
  isAuthor,
  type Reviewer,
  readsAll,
  refuseApproval,
  refuseClose,
} from '../approvals/rights.ts';
import { planWithStanding, refuseApplier } from '../approvals/standing.ts';
import { readWritten } from '../approvals/written.ts';
import type { Principal } from '../auth/authenticate.ts';
import { personOf } from '../auth/person.ts';
import { viewOutcome } from '../effects/coverage.ts';
import { actorNamed } from '../estate/pipeline-types.ts';
import { annotate, currentReason } from '../estate/reasons.ts';
import { readProposal } from '../estate/stored-proposals.ts';
import { separateMoves } from '../git/change-rows.ts';
import { warnOfDrift } from '../git/owners.ts';
import { createTurns } from '../git/turns.ts';
import { fillPage, pageOptions, writeCursor } from '../http/pages.ts';
import { type InputOf, implement, type Route } from '../http/route.ts';
import type { Parts } from './parts.ts';

type Input = Pick<InputOf<'GET /proposals/:id'>, 'principal' | 'params'>;

/** Routes for proposals, which are writes that wait for a second person's approval. */
export function proposalRoutes(deps: Parts): readonly Route[] {
  const { estate, config, signInSettings } = deps;
  const enqueue = createTurns();
  const readEmergencies = createEmergencyReader(estate);
  const getPermissionDeps = () => ({ store: estate.store, references: deps.references });
  const plan = (proposal: Proposal) =>
    enqueue(proposal.id, () =>
      planWithStanding(getPermissionDeps(), proposal, async (candidate) =>
        planProposal(deps, candidate, await readEmergencies()),
      ),
    );
  const isVisible = (principal: Principal, proposal: Proposal) =>
    readsAll(principal) || isAuthor(principal, proposal);

  async function find({
    principal,
    params: { id },
  }: Input): Promise<{ proposal: Proposal; reviewer: Reviewer }> {
    const record = await estate.store.getProposal(id);
    const proposal = record && readProposal(record);
    if (proposal === undefined || !isVisible(principal, proposal))
      throw new ColonnadeError('not_found', 'there is no such proposal', missing('proposal'));
    annotate({ [AUDIT_PROPOSAL]: id });
    return {
      proposal,
      reviewer: { principal, signInSettings, person: await personOf(estate.store, principal) },
    };
  }

  /** Updates a proposal, and retries if someone else changed it first. */
  async function updateProposal(
    input: Input,
    buildTransition: (proposal: Proposal, reviewer: Reviewer) => Promise<Transition | ColonnadeError>,
  ) {
    let transition!: Transition;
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
    annotate({ [AUDIT_DIGEST]: planned.digest });
    annotateHeld(protections, person);
    return { planned, protections };
  }

  return [
    implement('GET /proposals', async ({ principal, query }) => {
      const { rows, next } = await fillPage<Proposal, string>(
        pageOptions(query),
        async (page) => {
          const storedPage = await estate.store.listProposals(query.state, page);
          return { ...storedPage, rows: storedPage.rows.map(readProposal) };
        },
        (proposal) => isVisible(principal, proposal),
        ({ id }) => id,
        ({ changes }) => changes.map(({ scope, path }) => scope + path),
      );
      const items: ProposalView[] = [];
      for (const proposal of rows) items.push(await viewCurrent(estate.store, proposal));
      return { body: { items, next_cursor: writeCursor(next) } };
    }),
    implement('GET /proposals/:id', async (input) => {
      const { proposal } = await find(input);
      const writtenChanges = await readWritten(estate.store, input.principal, proposal, config.compatibility);
      return { body: { ...(await viewCurrent(estate.store, proposal)), written: writtenChanges } };
    }),
    implement('GET /proposals/:id/effects', async (input) => {
      const { proposal, reviewer } = await find(input);
      const planned = await plan(proposal);
      const { mutations = [], records = [], pillars = [] } = planned.outcome ?? {};
      const rows = planned.outcome
        ? await describeChanges(estate.store, records, config.compatibility)
        : await describeOutdated(
            estate.store,
            planned.content,
            readsAll(input.principal),
            config.compatibility,
          );
      const notes = readsAll(input.principal)
        ? [...(await notesOnProposal(deps, proposal, records)), ...(planned.facts?.notes ?? [])]
        : [];
      if (!planned.outcome && readsAll(input.principal))
        notes.push(...(await notesOnOutdated(estate.store, planned.content)));
      // An outdated proposal's pillars may have moved to places that its author cannot read.
      const visibleMutations =
        planned.outcome || !readsAll(input.principal) ? mutations : planned.content.mutations;
      const secrets = await listProposedSecrets(estate.store, visibleMutations);
      const canApply =
        !planned.problem &&
        !(await refuseApplier(getPermissionDeps(), reviewer, proposal, planned)) &&
        (await mayRunDeferred(estate.store, input.principal, mutations));
      const view = toPlanView(planned, proposal, reviewer, canApply);
      const outcomeView = viewOutcome(view.effects, planned.outcome);
      const { fileSecrets } = proposal;
      const drift =
        outcomeView && proposal.repository === undefined ? await warnOfDrift(estate.store, pillars) : [];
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
        const refusal = problem ?? refuseApproval(reviewer, proposal, protections);
        if (refusal !== undefined) return refusal;
        if (digest !== input.body.digest)
          return new ColonnadeError(
            'precondition_failed',
            'the plan has changed since you read it; read it again',
          );
        const { person } = reviewer;
        const others = proposal.approvals.filter((approval) => nameOf(approval.person) !== nameOf(person));
        const approvals = [...others, { person, digest, atMs: Date.now(), reason: currentReason() }];
        return transitionTo({ ...proposal, approvals }, { type: 'proposal.approved', by: nameOf(person) });
      }),
    ),
    implement('POST /proposals/:id/apply', (input) =>
      updateProposal(input, async (proposal, reviewer) => {
        const { planned } = await planAndAnnotate(proposal, reviewer);
        const refusal =
          planned.problem ?? (await refuseApplier(getPermissionDeps(), reviewer, proposal, planned));
        return refusal ?? (await prepareApply(deps, proposal, planned, input));
      }),
    ),
    implement('POST /proposals/:id/close', (input) =>
      updateProposal(input, async (proposal, reviewer) => {
        if (proposal.state !== 'open') return notOpen(proposal);
        const by = input.principal.sub;
        const resolution = isAuthor(input.principal, proposal) ? 'withdrawn' : 'rejected';
        const closed = endProposal(proposal, 'closed', by, currentReason(), resolution);
        const finish = async () => annotate({ [AUDIT_RESULT]: resolution });
        const next = { ...transitionTo(closed, { type: 'proposal.closed', by }), finish };
        return refuseClose(reviewer, proposal, proposal.protections) ?? next;
      }),
    ),
    implement('POST /proposals/:id/acknowledge', (input) =>
      updateProposal(input, async (proposal, reviewer) => {
        if (proposal.state !== 'overridden' || !isWaiting(proposal))
          return new ColonnadeError(
            'conflict',
            'this is not an emergency change, or it is already acknowledged',
          );
        const by = input.principal.sub;
        const emergencies = await readEmergencies();
        const protections = proposal.protections.map((protection) => asReviewed(protection, emergencies));
        const ids = findAcknowledgeable(
          reviewer,
          { ...proposal, protections },
          await estate.store.listProtections(),
        );
        if (ids instanceof ColonnadeError) return ids;
        const acknowledged = acknowledge(proposal, ids, by, currentReason());
        const next = transitionTo(acknowledged, { type: 'proposal.closed', by });
        return acknowledged.ended === undefined ? { ...next, change: { ...next.change, events: [] } } : next;
      }),
    ),
  ];
}

function transitionTo(proposal: Proposal, event: Parameters<typeof putProposal>[1]): Transition {
  return {
    proposal,
    change: { door: 'settings', actor: actorNamed(event.by), ...putProposal(proposal, event) },
  };
}

function toPlanView(
  { digest, facts, needs, problem }: Planned,
  proposal: Proposal,
  reviewer: Reviewer,
  canApply: boolean,
): Omit<ProposalPlan, 'changes' | 'notes'> {
  const protections = needs.map(({ protection }) => protection);
  const hasApproved = needs.some(({ approvedBy }) => approvedBy.includes(nameOf(reviewer.person)));
  const visibleFacts = readsAll(reviewer.principal) ? facts : undefined;
  return {
    digest,
    effects: visibleFacts?.effects,
    newly_protected: visibleFacts?.newlyProtected,
    more_paths: visibleFacts?.morePaths.length ? visibleFacts.morePaths : undefined,
    authors: [...new Set(authorsOf(proposal).map(nameOf))],
    needs: needs.map(({ protection: { id, approvers }, approvals, approvedBy }) => {
      return { protection: id, approvals, approvers: [...approvers], approved_by: approvedBy };
    }),
    problems: problem === undefined ? [] : [problem.message],
    may: {
      approve: !problem && !hasApproved && !refuseApproval(reviewer, proposal, protections),
      apply: canApply && needs.every(isMet),
      close: !refuseClose(reviewer, proposal, proposal.protections),
    },
  };
}

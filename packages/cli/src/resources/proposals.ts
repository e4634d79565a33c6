import type { OperationResponse } from '@colonnade/api-client';
import { buildAppliedReviewSections, buildReviewSections } from '@colonnade/api-client/review-sections';
import {
  decodeTree,
  formatQuantity,
  PROPOSAL_STATES,
  type ProposalPlan,
  toTolerantSchema,
  zProposalPlan,
  zProposalView,
} from '@colonnade/contracts';
import { restateAsCoverageChange } from '@colonnade/value/changes';
import { defineApiCommand } from '../api-command.ts';
import { type Command, defineCommand } from '../command.ts';
import { EXIT } from '../errors.ts';
import { assertValidDigest } from '../files/digest.ts';
import { formatPlanText, formatReviewSections, getPlanWarning } from '../files/plan-view.ts';
import type { Session } from '../session.ts';
import { escapeLine } from '../terminal/escape.ts';
import { canAsk, confirm, IGNORED_YES_OPTION, YES_OPTION } from '../terminal/prompt.ts';
import { formatValue, type OutputField, showLines, showResult } from '../terminal/results.ts';

type Proposal = OperationResponse<'GET /proposals/:id'>;

const args = { id: { help: 'proposal' } } as const;

export const PROPOSAL_COMMANDS = [
  defineApiCommand('proposal list', {
    group: 'approve or reject changes that are waiting for a second person',
    summary: 'list proposals and emergency writes, newest first',
    options: {
      state: {
        value: 'STATE',
        choices: PROPOSAL_STATES,
        help: 'only open, applied, closed or overridden ones',
      },
    },
    examples: [['proposal list --state open', 'the proposals awaiting approval']],
    calls: 'GET /proposals',
    columns: {
      ID: 'id',
      STATE: { format: describeState, piped: formatState, csv: formatState },
      AUTHOR: 'author',
      CREATED: 'created_at',
      PROTECTIONS: 'protections',
      REASON: 'reason',
    },
  }),
  defineCommand({
    path: 'proposal get',
    summary: 'show a proposal with its values and, if it is open, its effects and required approvals',
    args,
    examples: [['proposal get 0my5sy05jf91', 'before you approve it']],
    async run(session, { args: params }) {
      const { proposal, plan } = await readProposal(session, params);
      if (session.json) return await session.out.json({ ...proposal, plan: plan ?? null });
      await showProposal(session, proposal, plan);
    },
  }),
  defineCommand({
    path: 'proposal approve',
    summary: 'approve someone else’s proposal',
    details:
      'Shows the plan and asks for confirmation. The approval is valid only as long as the changes, their effects and the protections stay the same. With --apply, the exit code is 9 if more approvals are needed.',
    args,
    options: {
      apply: { help: 'also apply the proposal if it then has enough approvals' },
      confirm: { value: 'DIGEST', help: 'approve only the plan with this digest' },
      ...YES_OPTION,
    },
    examples: [['proposal approve 0my5sy05jf91 --apply', 'review, approve and apply it']],
    calls: ['POST /proposals/:id/approve', 'POST /proposals/:id/apply'],
    async run(session, { args: params, options }) {
      assertValidDigest(options.confirm, 'proposal get');
      const api = session.api();
      const proposal = await api.call('GET /proposals/:id', { params });
      const plan = await api.call('GET /proposals/:id/effects', { params });
      if (!session.json && plan.may.approve) await showProposal(session, proposal, plan);
      if (plan.may.approve && options.confirm === undefined) await confirm('approve this', options.yes);
      const body = { digest: options.confirm ?? plan.digest };
      const approved = await api.call('POST /proposals/:id/approve', { params, body });
      // Without `may.approve`, only a repeated approval succeeds. Any other is refused before the plan is printed.
      if (!session.json && !plan.may.approve) await showProposal(session, proposal, plan);
      const currentPlan = options.apply
        ? await api.call('GET /proposals/:id/effects', { params })
        : undefined;
      const isReady = currentPlan?.needs.every(
        ({ approvals, approved_by }) => approved_by.length >= approvals,
      );
      const result = isReady ? await applyApproved(session, params) : approved;
      if (session.json) await session.out.json(result);
      else
        session.out.note(
          isReady ? `Approved, and applied at clock ${result.clock}.` : 'Approved. Nothing is written yet.',
        );
      return isReady === false ? EXIT.proposed : EXIT.ok;
    },
  }),
  withMoveConfirmation(
    defineApiCommand('proposal apply', {
      summary: 'apply an approved proposal, as its author or an approver',
      details:
        'If it moves secrets and needs no approval, a terminal shows the plan and asks for confirmation.',
      args,
      options: { yes: { short: 'y', help: 'do not ask for confirmation on a terminal' } },
      examples: [['proposal apply 0my5sy05jf91', 'once it has enough approvals']],
      calls: 'POST /proposals/:id/apply',
      fields: getProposalFields,
    }),
  ),
  defineApiCommand('proposal close', {
    summary: 'withdraw your own proposal, or reject someone else’s',
    args,
    details: '"proposal get" shows its plain values for another 30 days. Its secrets are deleted at once.',
    options: { erase: { help: 'erase its values now, even if it is already closed' }, ...IGNORED_YES_OPTION },
    examples: [
      ["proposal close 0my5sy05jf91 --reason 'Wrong servers'", 'close it'],
      ['proposal close 0my5sy05jf91 --erase', 'if it shows a password'],
    ],
    calls: 'POST /proposals/:id/close',
    query: ({ options }) => (options.erase ? { erase: 'true' } : {}),
    fields: getProposalFields,
  }),
  defineApiCommand('proposal acknowledge', {
    summary: 'acknowledge someone else’s emergency write under each protection that you approve for',
    args,
    options: IGNORED_YES_OPTION,
    examples: [['proposal acknowledge 0my5sy05jf91', 'after reviewing what changed']],
    calls: 'POST /proposals/:id/acknowledge',
    fields: getProposalFields,
  }),
];

async function applyApproved(session: Session, params: { id: string }): Promise<Proposal> {
  try {
    return await session.api().call('POST /proposals/:id/apply', { params });
  } catch (error) {
    if (!session.json)
      session.out.note('Your approval is recorded, but the request to apply the proposal failed.');
    throw error;
  }
}

/** Without a protection, the person who applies a move of secrets is its only reviewer. */
function withMoveConfirmation(command: Command): Command {
  return {
    ...command,
    async run(session, input) {
      if (canAsk() && !session.json && input.options.yes !== true) {
        const { proposal, plan } = await readProposal(session, { id: String(input.args.id) });
        const movesSecrets = plan?.outcome?.secrets?.some(({ op }) => op === 'move');
        if (movesSecrets && plan?.may.apply && plan.needs.length === 0) {
          await showProposal(session, proposal, plan);
          await confirm('apply this', false);
        }
      }
      await command.run(session, input);
    },
  };
}

async function readProposal(session: Session, params: { id: string }) {
  const proposal = await session.api().call('GET /proposals/:id', { params });
  const isOpen = proposal.state === 'open' && Date.parse(proposal.expires_at) > Date.now();
  return {
    proposal,
    plan: isOpen ? await session.api().call('GET /proposals/:id/effects', { params }) : undefined,
  };
}

async function showProposal(
  session: Session,
  proposal: Proposal,
  rawPlan?: OperationResponse<'GET /proposals/:id/effects'>,
) {
  if (rawPlan === undefined) return await showEndedProposal(session, proposal);
  // A stale plan lists no changes, so fall back to the proposal's own list.
  if (rawPlan.changes.length === 0) await showResult(session, proposal, getProposalFields);
  else if (session.isHumanReadable) await showLines(session, proposal, formatHeaderLines);
  else await showResult(session, proposal, getHeaderFields);
  const plan = decodeTree(toTolerantSchema(zProposalPlan), rawPlan);
  const review = buildReviewSections(
    plan,
    proposal.for_git ? 'For git' : proposal.outdated ? 'Outdated' : 'Refused',
  );
  const sections = formatReviewSections(review, { values: true, proposal: proposal.id });
  const digest = plan.problems.length === 0 ? plan.digest : undefined;
  await session.out.line(
    formatPlanText({
      sections,
      warning: getPlanWarning(review),
      summary: summarizeProposal(proposal, plan),
      digest,
    }),
  );
}

async function showEndedProposal(session: Session, proposal: Proposal): Promise<void> {
  const fields = (record: Proposal) => getEndedFields(record, session.isHumanReadable);
  if (proposal.kept !== undefined) return await showKeptValues(session, proposal, fields);
  if (proposal.written === undefined) return await showResult(session, proposal, fields);
  await showResult(session, proposal, (record) => fields({ ...record, changes: [], changes_more: 0n }));
  const { written } = decodeTree(toTolerantSchema(zProposalView), proposal);
  const sections = formatReviewSections(written ? buildAppliedReviewSections(written) : [], { values: true });
  const summary = proposal.waiting
    ? `An approver acknowledges it with: colonnade proposal acknowledge ${proposal.id}`
    : 'These changes were written.';
  await session.out.line(formatPlanText({ sections, summary, digest: undefined }));
}

async function showKeptValues(
  session: Session,
  proposal: Proposal,
  fields: (record: Proposal) => OutputField[],
): Promise<void> {
  // Scripts read the rows that name the changes.
  const omitted = session.isHumanReadable ? { changes: [], changes_more: 0n } : {};
  await showResult(session, proposal, (record) => fields({ ...record, ...omitted }));
  const { changes, changes_more, until } = decodeTree(toTolerantSchema(zProposalView), proposal).kept ?? {};
  const sections = formatReviewSections(buildReviewSections({ changes, changes_more }), { values: true });
  const summary = `Nothing was written. These values are kept until ${until}.`;
  await session.out.line(formatPlanText({ sections, summary, digest: undefined }));
}

/** Scripts compare `state`, so piped output leaves it unchanged and says how the proposal ended in a separate row. */
function getEndedFields(proposal: Proposal, isHumanReadable: boolean): OutputField[] {
  const { ended, state } = proposal;
  const changes = isHumanReadable ? proposal.changes.map(restateAsCoverageChange) : proposal.changes;
  const fields = getProposalFields({ ...proposal, changes }, { withReasons: true });
  if (!isHumanReadable)
    return ended?.how === undefined ? fields : [...fields, ['outcome', describeState(proposal)]];
  if (state === 'closed' && ended?.how !== 'used') fields.push(['written', 'nothing']);
  return fields.map(([name, text]): OutputField => {
    if (name === 'state' && state !== 'open') return [name, describeState(proposal)];
    if (name !== 'ended' || ended === undefined) return [name, text];
    return ended.how === 'used' ? ['used', `in an apply ${text}`] : [ended.how ?? state, text];
  });
}

function summarizeProposal(proposal: Proposal, plan: ProposalPlan): string {
  const { digest, needs, problems, effects, notes, authors = [proposal.author] } = plan;
  if (problems.length > 0) return 'It cannot be applied.';
  const lines = needs.map(({ protection, approvals, approvers, approved_by: approvedBy }) => {
    const approvalText = approvedBy.length === 0 ? 'none' : `been approved by ${approvedBy.join(' and ')}`;
    const groups = new Map(Object.entries(plan.approver_groups ?? {})).get(protection) ?? [];
    const eligible = [
      ...approvers.filter((name) => !authors.includes(name)),
      ...groups.map((group) => `the group ${group}`),
    ];
    const type = approvals < eligible.length || groups.length > 0 ? 'disjunction' : 'conjunction';
    const approverText =
      eligible.length === 0 ? '' : ` (from ${new Intl.ListFormat('en', { type }).format(eligible)})`;
    const isStuck = groups.length === 0 && eligible.length < Math.min(approvals, approvers.length);
    const caveat = isStuck ? ' Too few of its approvers are left, because an author cannot approve.' : '';
    return escapeLine(
      `Protection ${protection} needs ${formatQuantity(approvals, 'approval')}${approverText} and has ${approvalText}.${caveat}`,
    );
  });
  const lapsed = proposal.approvals
    .filter((approval) => approval.digest !== digest)
    .map(({ by, at }) =>
      escapeLine(`${by} approved an earlier plan at ${at}. That approval no longer counts.`),
    );
  const reasons = proposal.approvals
    .filter((approval) => approval.digest === digest && approval.reason !== undefined)
    .map(({ by, at, reason }) => escapeLine(`${by} approved it at ${at}: ${reason}`));
  const impactLines =
    !plan.withheld && effects?.affected === 0 && effects.broken.length + notes.length === 0
      ? ['It does not change the pillar of any current minion.']
      : [];
  return [
    ...impactLines,
    ...(effects ? [] : ['You need a role for the whole estate to see the effects on minions.']),
    ...(lines.length === 0 ? ['No protection holds it.'] : [...lapsed, ...reasons, ...lines]),
  ].join('\n');
}

function formatState({ state, waiting, outdated }: Proposal): string {
  if (state === 'open' && outdated !== undefined) return 'outdated';
  return state === 'overridden' && waiting ? 'overridden, not acknowledged' : state;
}

function describeState(proposal: Proposal): string {
  const { state, waiting, ended } = proposal;
  if (state === 'overridden') return waiting ? 'emergency, not acknowledged' : 'emergency, acknowledged';
  if (state === 'open' && proposal.for_git) return 'for git';
  return ended?.how === 'used' ? 'secret used' : (ended?.how ?? formatState(proposal));
}

function formatStateWithExpiry(proposal: Proposal): string {
  const { state, outdated, expires_at } = proposal;
  return state === 'open' && !outdated ? `open until ${expires_at}` : formatState(proposal);
}

function formatHeaderLines(proposal: Proposal): string[] {
  const { id, author, created_at, reason, repository, commit } = proposal;
  const source = repository === undefined ? '' : `, from commit ${commit} of ${repository}`;
  return [
    `${author} proposed this at ${created_at}${source}: ${reason}`,
    `Proposal ${id} is ${formatStateWithExpiry(proposal)}.`,
  ];
}

function getHeaderFields(proposal: Proposal): OutputField[] {
  const { id, author, reason, repository, commit } = proposal;
  return [
    ['id', id],
    ['state', formatStateWithExpiry(proposal)],
    ['author', `${author}, at ${proposal.created_at}`],
    ['reason', reason],
    ...(repository === undefined ? [] : [['commit', `${commit} of ${repository}`] as const]),
  ];
}

function getProposalFields(proposal: Proposal, { withReasons = false } = {}): OutputField[] {
  const { state, changes, changes_more: omittedCount, approvals, ended } = proposal;
  const end =
    ended && `by ${ended.by}, at ${ended.at}${ended.reason === undefined ? '' : `: ${ended.reason}`}`;
  const closedBySeal = state === 'closed' ? 'because one of its pillars was sealed or purged' : undefined;
  return [
    ...getHeaderFields(proposal),
    ['protections', formatValue(proposal.protections)],
    ...changes.map(({ op, scope, path }): OutputField => [op, `${scope} ${path}`.trim()]),
    ...(omittedCount > 0 ? [['more changes', String(omittedCount)] as const] : []),
    ...(state === 'overridden' && changes.length > 0
      ? [['values', `shown by "colonnade proposal get ${proposal.id}"`] as const]
      : []),
    ...(proposal.unacknowledged ?? []).map((id): OutputField => ['waiting for', `an approver of ${id}`]),
    ...approvals.map(
      ({ by, at, reason }): OutputField => [
        'approved',
        `by ${by}, at ${at}${withReasons && reason ? `: ${reason}` : ''}`,
      ],
    ),
    [state === 'overridden' ? 'acknowledged' : 'ended', formatValue(end ?? closedBySeal)],
  ];
}

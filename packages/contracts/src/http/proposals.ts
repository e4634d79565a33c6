import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { pageSchema, secretField, zPageQuery, zTime } from './common.ts';
import { zEffects, zPlanOutcome } from './effects.ts';
import { zChangeRow, zPlanDigest, zPlannedMove } from './estate-files.ts';
import { defineOperation } from './operation.ts';

/** `overridden` records an emergency write. */
export const PROPOSAL_STATES = ['open', 'applied', 'closed', 'overridden'] as const;
export type ProposalState = (typeof PROPOSAL_STATES)[number];

/** A plan has `moves` instead of the extra field. */
const zProposalChangeRow = zChangeRow.extend({
  /** For a move or a rename: the pillar's previous scope and name. */
  moved_from: zPlannedMove.shape.moved_from.optional(),
});
export type ProposalChangeRow = z.output<typeof zProposalChangeRow>;

/** A pillar's value, with markers. */
const zPillarContent = z.strictObject({ outline: secretField(zValue), hidden: z.boolean() });

/** A pillar that a proposal writes. */
const zProposedPillar = z.strictObject({
  /** Omitted for a new pillar. */
  pid: z.string().optional(),
  pillarenv: z.string(),
  name: z.string(),
  /** For a closed proposal that sets a value: that value. Each new secret is an empty `!secret`. */
  proposed: zPillarContent
    .extend({
      /** The pillar is encrypted as a whole, so `outline` is null. */
      is_secret: z.boolean(),
      /** The version that the proposal was based on, if the history still has it. */
      base: zPillarContent.extend({ clock: int() }).optional(),
    })
    .optional(),
});
export type ProposedPillar = z.output<typeof zProposedPillar>;

/** A write that requires approval, or once did. Only `written`, `kept` and `pillars` include values. */
export const zProposalView = z.strictObject({
  id: z.string(),
  state: z.enum(PROPOSAL_STATES),
  /** True if the proposal is open and neither outdated nor for git, or is an unacknowledged emergency write. */
  waiting: z.boolean(),
  /**
   * Set if a later write prevents an open proposal from being applied. `why` is a sentence that includes the other
   * fields: the record that changed, who changed it, and at which clock.
   */
  outdated: z
    .strictObject({
      why: z.string(),
      record: z.string().optional(),
      by: z.string().optional(),
      clock: int().optional(),
    })
    .optional(),
  reason: z.string(),
  author: z.string(),
  created_at: zTime,
  expires_at: zTime,
  /** The protections that applied when the proposal was made. */
  protections: z.array(z.string()),
  /** For an emergency write: the protections under which it has not been acknowledged yet. */
  unacknowledged: z.array(z.string()).optional(),
  /** The first 100 records that the proposal changes. */
  changes: z.array(
    zProposalChangeRow.pick({ op: true, kind: true, scope: true, path: true, moved_from: true }),
  ),
  changes_more: int(),
  /** An approval counts only while its digest matches the current plan. */
  approvals: z.array(
    z.strictObject({ by: z.string(), at: zTime, digest: z.string(), reason: z.string().optional() }),
  ),
  repository: z.string().optional(),
  commit: z.string().optional(),
  /** The new secrets of a proposal for one pillar. A repository's files can take each of them with `!sealed ID`. */
  sealed: z
    .strictObject({
      pillarenv: z.string(),
      name: z.string(),
      fields: z.array(z.strictObject({ id: z.string(), path: z.string() })),
    })
    .optional(),
  /** Set if the proposal only holds these secrets for the files, so that it cannot be approved or applied. */
  for_git: z.boolean().optional(),
  /**
   * The user who applied, closed or acknowledged the proposal. Absent if it was closed automatically because a pillar
   * was encrypted or purged. `how` is `withdrawn` or `rejected` if someone asked to close it, and `used` if
   * an apply of files stored its secrets.
   */
  ended: z
    .strictObject({ by: z.string(), at: zTime, reason: z.string().optional(), how: z.string().optional() })
    .optional(),
  /**
   * The writes of an applied proposal or an emergency. Only `GET /proposals/:id` returns this. A row has no values if the
   * history no longer has them. `skipped` describes the problems for which an ordinary write would have been refused.
   * For files, `secrets` says which ones were removed, restored, moved or taken from a proposal.
   */
  written: z
    .strictObject({
      changes: z.array(zProposalChangeRow),
      changes_more: int(),
      skipped: z.array(z.string()),
      ...zPlanOutcome.pick({ secrets: true, secrets_more: true }).shape,
    })
    .optional(),
  /** The plain values of a closed proposal, until they expire or are erased. Only `GET /proposals/:id` returns this. */
  kept: z
    .strictObject({
      until: zTime,
      changes: z.array(zProposalChangeRow),
      changes_more: int(),
      may_erase: z.boolean(),
    })
    .optional(),
  /** The first 100 pillars of a proposal that is open or has `kept`. Only `GET /proposals/:id` returns this. */
  pillars: z.array(zProposedPillar).optional(),
  clock: int(),
});
export type ProposalView = z.output<typeof zProposalView>;

/** The changes that an open proposal would make if it were applied now. */
export const zProposalPlan = z.strictObject({
  /** Identifies the changes, their effects on protected minions, and the protections. */
  digest: z.string(),
  /** The complete list. An outdated proposal's pillars are compared with the versions that it was based on. */
  changes: z.array(zChangeRow),
  /** The moves in `changes`, if any. */
  moves: z.array(zPlannedMove).optional(),
  /** Consequences that `changes` and `effects` do not show. */
  notes: z.array(z.string()),
  /** Omitted unless the caller may read the whole estate, or the changes through a team. */
  effects: zEffects.optional(),
  /** For a team: the number of minions that the change reaches, but whose pillars it may not read. */
  withheld: int().optional(),
  /** The paths that change for protected minions but do not fit in `effects` or `newly_protected`. */
  more_paths: z.array(z.string()).optional(),
  /** The whole pillars of the minions that become protected, with one row for each name and value. */
  newly_protected: zEffects.optional(),
  /** The pillars with proposed secrets, which `POST /pillars/:pid/reveal?proposal=ID` shows. */
  secrets: z
    .array(
      z.strictObject({
        pid: z.string(),
        name: z.string(),
        pillarenv: z.string(),
        scope: z.string(),
        /** Whether the pillar is encrypted as a whole. */
        is_whole: z.boolean(),
      }),
    )
    .optional(),
  outcome: zPlanOutcome.optional(),
  /** The author, and anyone who supplied one of the secrets. Their approvals don't count. */
  authors: z.array(z.string()).optional(),
  /** The groups whose members may approve, by protection. Omitted if there are none. */
  approver_groups: z.record(z.string(), z.array(z.string())).optional(),
  /**
   * The protections that currently apply. `approved_by` lists the approvals that count. For a team, `(withheld)` stands
   * for those that don't concern it.
   */
  needs: z.array(
    z.strictObject({
      protection: z.string(),
      approvals: int(),
      approvers: z.array(z.string()),
      approved_by: z.array(z.string()),
    }),
  ),
  /** Reasons why the proposal cannot be applied even if it is approved. */
  problems: z.array(z.string()),
  /** Why the caller may not approve a proposal that needs approvals. */
  approval_refusal: z.string().optional(),
  /** The actions currently available to the caller. */
  may: z.strictObject({ approve: z.boolean(), apply: z.boolean(), close: z.boolean() }),
});
export type ProposalPlan = z.output<typeof zProposalPlan>;

const NOT_FOUND_EXAMPLE = { params: { id: 'mjn4k2x81f3a' }, refused: 404 };
const SINGLE_PROPOSAL = {
  permission: 'self:read',
  scope: 'none',
  team: 'own',
  answer: zProposalView,
  example: NOT_FOUND_EXAMPLE,
} as const;

export const PROPOSAL_OPERATIONS = [
  defineOperation('GET /proposals', {
    summary:
      'Lists proposals, newest first. Without `estate:read` for the whole estate, you see only your own and those of your teams',
    permission: 'self:read',
    scope: 'none',
    team: 'own',
    query: zPageQuery.extend({ state: z.enum(PROPOSAL_STATES).optional() }),
    answer: pageSchema(zProposalView),
    fields: { state: 'Only proposals in this state.' },
    example: { query: { state: 'open' } },
  }),
  defineOperation('GET /proposals/:id', {
    ...SINGLE_PROPOSAL,
    summary:
      'Shows a proposal to its author, to the teams that it concerns, or to anyone who can read the whole estate',
  }),
  defineOperation('GET /proposals/:id/effects', {
    ...SINGLE_PROPOSAL,
    summary: 'Shows what an open proposal would do now, and which approvals it needs',
    answer: zProposalPlan,
  }),
  defineOperation('POST /proposals/:id/approve', {
    ...SINGLE_PROPOSAL,
    summary: "Approves a proposal's current plan. The caller must be an approver other than the author",
    body: z.strictObject({ digest: zPlanDigest }),
    fields: {
      digest:
        'The `digest` of the plan that you reviewed. The request fails with 412 if the plan has changed.',
    },
    example: { ...NOT_FOUND_EXAMPLE, body: { digest: '5d41402a'.repeat(8) } },
  }),
  defineOperation('POST /proposals/:id/apply', {
    ...SINGLE_PROPOSAL,
    summary:
      'Applies an approved proposal. The caller must be its author or an approver, or have `secret:reveal` if the proposal moves secrets for a repository',
  }),
  defineOperation('POST /proposals/:id/close', {
    ...SINGLE_PROPOSAL,
    summary:
      'Withdraws a proposal as its author, or rejects it as an approver or an admin. It keeps its plain values for 30 days',
    query: z.strictObject({ erase: z.enum(['true', 'false'], 'must be "true" or "false"').optional() }),
    fields: { erase: 'Erase its values now. The proposal may already be closed.' },
  }),
  defineOperation('POST /proposals/:id/acknowledge', {
    ...SINGLE_PROPOSAL,
    summary:
      'Acknowledges an emergency write. The caller must be an approver other than the author, or an admin if no protection applies',
  }),
] as const;

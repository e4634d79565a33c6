import { z } from 'zod';
import { int } from '../codec.ts';
import { pageOf, zPageQuery, zTime } from './common.ts';
import { zEffects } from './effects.ts';
import { zChangeRow, zDigest } from './estate-files.ts';
import { operation } from './operation.ts';

/** `overridden` is the record of a write in an emergency. */
export const PROPOSAL_STATES = ['open', 'applied', 'closed', 'overridden'] as const;
export type ProposalState = (typeof PROPOSAL_STATES)[number];

/** A write that waits for approvals, or has waited. It shows no values. */
export const zProposalView = z.strictObject({
  id: z.string(),
  state: z.enum(PROPOSAL_STATES),
  /** It is open, or nobody has acknowledged its emergency yet. */
  waiting: z.boolean(),
  reason: z.string(),
  author: z.string(),
  created_at: zTime,
  expires_at: zTime,
  /** The protections that it hit when it was made. */
  protections: z.array(z.string()),
  /** The first hundred records that it changes. */
  changes: z.array(zChangeRow.pick({ op: true, kind: true, scope: true, path: true })),
  changes_more: int(),
  /** Each counts only while its digest is that of the present plan. */
  approvals: z.array(z.strictObject({ by: z.string(), at: zTime, digest: z.string() })),
  repository: z.string().optional(),
  commit: z.string().optional(),
  /** The user who applied, closed or acknowledged it. A proposal that a seal or a purge has closed has none. */
  ended: z.strictObject({ by: z.string(), at: zTime, reason: z.string().optional() }).optional(),
  clock: int(),
});
export type ProposalView = z.output<typeof zProposalView>;

/** What an open proposal would do now. */
export const zProposalPlan = z.strictObject({
  /** Names the changes, their effects and the protections. Other writes and new minions do not change it. */
  digest: z.string(),
  /** All of them. A proposal whose records have changed since has none. */
  changes: z.array(zChangeRow),
  /** What the changes and the effects do not show. */
  notes: z.array(z.string()),
  /** Left out for a caller who may not read the whole estate. */
  effects: zEffects.optional(),
  /** The protections that hold it now. `approved_by` has the approvals that count. */
  needs: z.array(
    z.strictObject({
      protection: z.string(),
      approvals: int(),
      approvers: z.array(z.string()),
      approved_by: z.array(z.string()),
    }),
  ),
  /** Why it cannot be applied even with its approvals. */
  problems: z.array(z.string()),
  /** What the caller may do with it now. */
  may: z.strictObject({ approve: z.boolean(), apply: z.boolean(), close: z.boolean() }),
});
export type ProposalPlan = z.output<typeof zProposalPlan>;

const MISSING = { params: { id: 'mjn4k2x81f3a' }, refused: 404 };
const OF_ONE = { permission: 'self:read', scope: 'none', answer: zProposalView, example: MISSING } as const;

export const PROPOSAL_OPERATIONS = [
  operation('GET /proposals', {
    summary: 'Lists proposals, the newest first. Without `estate:read` for the whole estate, only your own',
    permission: 'self:read',
    scope: 'none',
    query: zPageQuery.extend({ state: z.enum(PROPOSAL_STATES).optional() }),
    answer: pageOf(zProposalView),
    fields: { state: 'Only proposals in this state.' },
    example: { query: { state: 'open' } },
  }),
  operation('GET /proposals/:id', {
    ...OF_ONE,
    summary: 'Shows one proposal, to its author and to those who may read the whole estate',
  }),
  operation('GET /proposals/:id/effects', {
    ...OF_ONE,
    summary: 'Says what an open proposal would do now, and which approvals it needs',
    answer: zProposalPlan,
  }),
  operation('POST /proposals/:id/approve', {
    ...OF_ONE,
    summary: 'Approves the present plan of a proposal, as an approver who is not its author',
    body: z.strictObject({ digest: zDigest }),
    fields: {
      digest: 'The `digest` of the plan that you have read. It is refused (412) if the plan is another now.',
    },
    example: { ...MISSING, body: { digest: '5d41402a'.repeat(8) } },
  }),
  operation('POST /proposals/:id/apply', {
    ...OF_ONE,
    summary: 'Writes an approved proposal, as its author or an approver',
  }),
  operation('POST /proposals/:id/close', {
    ...OF_ONE,
    summary: 'Withdraws a proposal as its author, or rejects it as an approver or an admin',
  }),
  operation('POST /proposals/:id/acknowledge', {
    ...OF_ONE,
    summary: 'Ends the alert for a write in an emergency, as an approver who is not its author',
  }),
] as const;

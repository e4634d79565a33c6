// The report that each host of a master sends over the bridge every minute.

import { z } from 'zod';
import { decodeTree, int, parseMessage } from '../bus/codec.ts';
import { zMasterId } from '../names.ts';
import { compareIdsBytewise } from './id-order.ts';

export const BRIDGE_STATUS_EVENT = 'master_status';

/** Why a host cannot authenticate: it lacks a token or a live identity, its token is refused, or its clock is wrong. */
const zLockoutCause = z.enum(['token', 'identity', 'refused', 'clock']);
export type LockoutCause = z.infer<typeof zLockoutCause>;

const zHost = z.string().regex(/^[\w.@-]{1,128}$/u);
const zCause = z.string().regex(/^[a-z_]{1,32}$/u);
/** Salt accepts IDs that Colonnade doesn't, and one such key must not invalidate the whole report. */
const zLine = z.string().regex(/^[^\p{Cc}\p{Cs}]{1,512}$/u);

/** All of a host's accepted keys above `after`, up to and including `up_to`. A missing bound is an open end. */
const zAcceptedMinionKeyPage = z
  .strictObject({
    after: zLine.optional(),
    up_to: zLine.optional(),
    /** A key has no fingerprint if it could not be read. */
    accepted: z.array(
      z.strictObject({
        id: zLine,
        fingerprint: z
          .string()
          .regex(/^[0-9a-f]{16}$/u)
          .optional(),
      }),
    ),
  })
  .refine(({ after, accepted }) => after !== undefined || accepted.length > 0, 'the first page is empty')
  .refine(
    ({ after = '', up_to, accepted }) =>
      accepted.every(
        ({ id }, index) =>
          compareIdsBytewise(accepted[index - 1]?.id ?? after, id) < 0 &&
          compareIdsBytewise(id, up_to ?? id) <= 0,
      ),
    'the keys must be sorted, and within the bounds',
  );
export type AcceptedMinionKeyPage = z.infer<typeof zAcceptedMinionKeyPage>;

/** A report that needs several messages has its summary in the first one, and keys in the others. */
const zSummary = z.strictObject({
  config_fault: zLine.optional(),
  keys_fault: zLine.optional(),
  /** How many minions recently failed for each cause, and still wait for a retry. */
  causes: z.array(z.strictObject({ cause: zCause, count: int({ min: 1 }) })).max(32),
  /** Some of the failed minions. Ages don't depend on the master's clock being right. */
  failures: z.array(z.strictObject({ id: zLine, cause: zCause, age_ms: int({ min: 0 }) })),
  behind_after: zLine.optional(),
});
export type StatusSummary = z.infer<typeof zSummary>;

/** The result of a host's own checks. It is lenient, so that a newer module can add fields and levels. */
const zHostSetup = z.object({
  module_version: zLine,
  /** The grains that it sends besides the standard ones. Absent if it sends no inventories. */
  inventory_grains: z.array(zLine).optional(),
  /** Where it looks for the bridge: at one address, or by asking these Sentinels. Absent if the module doesn't say. */
  redis: z.object({ address: zLine.optional(), sentinels: z.array(zLine).optional() }).optional(),
  /** The level is `problem`, `warning` or `advice`. */
  findings: z.array(z.object({ code: zCause, level: zCause, message: zLine })),
});
export type HostSetup = z.infer<typeof zHostSetup>;

const contentFields = {
  master: zMasterId,
  host: zHost,
  summary: zSummary.optional(),
  keys: zAcceptedMinionKeyPage.optional(),
  setup: zHostSetup.optional(),
};

const zBridgeStatus = z.strictObject({
  ...contentFields,
  v: int({ min: 1, max: 1 }),
  event: z.literal(BRIDGE_STATUS_EVENT),
  sent_at_ms: int({ min: 0 }),
  token: z.string().min(1).max(8192).optional(),
  /** The reason for a missing token. */
  lacks: zLockoutCause.extract(['token', 'identity']).optional(),
});
export type BridgeStatus = z.infer<typeof zBridgeStatus>;

/** A report as a merger forwards it. One with `lockout` is unverified, and has no other content. */
export const zMasterStatus = z.object({
  ...contentFields,
  /** When it reached Redis, on the merger's clock. */
  at_ms: int(),
  lockout: zLockoutCause.optional(),
});
export type MasterStatus = z.infer<typeof zMasterStatus>;

export const zStatusReply = z.object({
  /** The optional parts of a report that the host may send. */
  accepts: z.array(z.string()).optional(),
  /** Minions whose refresh seems lost. The next summary passes `behind_after` back to get more. */
  behind: z.array(z.string()).optional(),
  behind_after: z.string().optional(),
  /** Set if the page's range has too many minions, so that it was compared only up to this ID. */
  keys_up_to: z.string().optional(),
});
export type StatusReply = z.infer<typeof zStatusReply>;

const QUOTED_EVENT = `"${BRIDGE_STATUS_EVENT}"`;

/**
 * Returns undefined for any other message, usually without parsing it.
 * @throws ColonnadeError `bad_request`
 */
export function tryDecodeBridgeStatus(json: Buffer): BridgeStatus | undefined {
  if (!json.includes(QUOTED_EVENT)) return undefined;
  const tree = parseMessage(json);
  const isStatus = (tree as { event?: unknown } | null)?.event === BRIDGE_STATUS_EVENT;
  return isStatus ? decodeTree(zBridgeStatus, tree) : undefined;
}

import { z } from 'zod';
import { int } from '../bus/codec.ts';
import type { ErrorReason } from '../error-reasons.ts';
import type { ErrorCode } from '../errors.ts';
import type { PartName } from './parts.ts';

/** How `health` describes a flow. In `label` and `advice`, `@` stands for the flow's subject, such as a master. */
export type FlowDefinition = {
  /** The subject of a sentence that continues with "keep failing". */
  label: string;
  /** The component to blame. Without it, a flow that names no subject blames its service. */
  part?: PartName;
  /** The things that can be dropped, in the singular. */
  item: string;
  advice: string;
  /** Replaces `advice` when the work keeps failing. */
  failingAdvice?: string;
  /** More advice, by the reason or code of the last error. */
  remedies?: { readonly [Cause in ErrorReason | ErrorCode]?: string };
  /** The urgency of a problem under each rule. Anything not listed is `soon`. */
  urgent?: readonly FlowProblemKind[];
  /** How long an item may wait, if that differs from the limit of the `waiting` check. */
  waitMs?: number;
};

export type FlowProblemKind = 'failing' | 'waiting' | 'dropping';

const HOUR_MS = 3_600_000;
const SEE_LOG = 'The log has the details.';

export const REPLACE_MASTER_TOKEN_ADVICE =
  'Run "colonnade master token create MASTER --save DIR", and replace the token file on the master.';

export const FREE_SPACE_ADVICE =
  'Free space, and a server that Colonnade runs restarts by itself within minutes. Otherwise, restart it';

/** Everything that moves through Colonnade and can fail, wait or be dropped on the way. */
export const FLOWS = {
  merges: {
    part: 'pillar-merger',
    label: 'Merges for the master @',
    item: 'request',
    advice: 'Its minions are not getting their pillars. Check the log of pillar-merger.',
    remedies: { unauthorized: REPLACE_MASTER_TOKEN_ADVICE },
    urgent: ['failing'],
  },
  outcomes: {
    label: "Reports of minions' requests",
    item: 'report',
    advice:
      "The states of minions are out of date. Check that pillar-api runs, and that NATS has loaded this release's colonnade.conf.",
  },
  salt_box: {
    label: "Requests on Salt.Box's channel",
    item: 'request',
    advice:
      'Unless another merger or Salt.Box answered, the masters got no reply. Check the log of pillar-merger.',
  },
  http: { label: 'HTTP requests', item: 'request', advice: SEE_LOG, urgent: ['failing'] },
  store: {
    part: 'store',
    label: 'Writes to the store',
    item: 'write',
    advice: 'Nothing can be changed until they work again.',
    remedies: {
      store_locked:
        'Run "fuser -v" on the file in STORE_PATH, and close the program that is not part of Colonnade.',
      store_unwritable: "Check the free space and the permissions of the store's disk.",
    },
    urgent: ['failing'],
  },
  job: { label: 'Background jobs', item: 'round', advice: SEE_LOG },
  file: {
    label: 'Attempts to reload @',
    item: 'file',
    advice: 'Fix the file before the service restarts, because it will not work with this one.',
  },
  hook: {
    part: 'hook-runner',
    label: 'Events held up by the hook @',
    item: 'event',
    advice:
      'The hook is still running, long after its warning timeout. Check the log of hook-runner. The hook is ended at its HOOK_KILL_TIMEOUT, or when you end its process. If it needs this long, raise its HOOK_WARN_TIMEOUT.',
    // The wait begins at the hook's warning timeout.
    waitMs: 60_000,
  },
  reader: {
    label: 'Messages for @',
    item: 'message',
    advice: 'Check the log of audit-sink for AUDIT, or else of hook-runner.',
    urgent: ['failing'],
  },
  audit: {
    label: 'Audit records on their way to NATS',
    item: 'audit record',
    advice: 'Check that NATS is running and that the stream AUDIT has room.',
    urgent: ['failing', 'waiting', 'dropping'],
  },
  audit_queue: {
    label: 'Queued audit records',
    item: 'audit record',
    advice: 'Check that NATS is running and that the stream AUDIT has room.',
    urgent: ['waiting', 'dropping'],
  },
  audit_backend: {
    label: 'Writes to the audit @',
    item: 'audit record',
    advice: 'Check the log of audit-sink.',
    urgent: ['failing', 'dropping'],
  },
  publish: {
    part: 'exchange',
    label: 'Plain NATS publishes from @',
    item: 'event',
    advice: 'The service was not told. Have it publish through JetStream, which reports each refusal.',
  },
  inbox: {
    part: 'exchange',
    label: 'Events for the subscriber @',
    item: 'event',
    advice: 'Run "colonnade subscription get @". If the subscriber is gone, delete its subscription.',
    failingAdvice: `The subscriber is not at fault, and its events are waiting. If the exchange stores nothing, its disk is or was full. ${FREE_SPACE_ADVICE}: "systemctl restart colonnade-exchange".`,
    urgent: ['failing'],
    // A subscriber may poll only once a day, or pause for a weekend.
    waitMs: 72 * HOUR_MS,
  },
  generations: {
    label: 'Policy generations',
    item: 'change',
    advice: 'Policies are out of date. Run "colonnade generation list", and check the log of hook-runner.',
    urgent: ['failing'],
    // One generation of a large estate can take many minutes.
    waitMs: HOUR_MS,
  },
  refreshes: {
    label: 'Pillar refreshes',
    item: 'refresh request',
    advice:
      'Some minions may still have their old pillars. Check pillar-merger and Redis, then refresh them.',
  },
  rotations: {
    part: 'tls-rotator',
    label: 'Passes over the IngressTLS @',
    item: 'pass',
    advice: 'Run "colonnade tls status".',
  },
} as const satisfies Record<string, FlowDefinition>;

export type FlowName = keyof typeof FLOWS;

const zAmount = int({ min: 0 });

/**
 * What one process knows about one flow. It reports durations instead of times, because the hosts' clocks may differ.
 */
export const zFlowState = z.object({
  /** A later release may send a name that this one does not know. */
  name: z.string(),
  about: z.string(),
  /** The current run of failures: how many there were, and the time between the first and the last. */
  failures: z
    .object({
      count: zAmount,
      span_ms: zAmount,
      error: z.string(),
      /** The last error's reason, or else its code. */
      cause: z.string().optional(),
    })
    .optional(),
  /** The oldest item has waited at least this long. */
  waiting_ms: zAmount.optional(),
  /** The current run of drops, which ends after an hour without one. */
  drops: z.object({ count: zAmount, cause: z.string() }).optional(),
});
export type FlowState = z.infer<typeof zFlowState>;

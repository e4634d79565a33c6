import { z } from 'zod';
import { zTimedBridgeKeyUse } from '../bridge/key-use.ts';
import { int } from '../bus/codec.ts';
import { zInstallationFault } from '../installation.ts';
import { zDateJump } from './date-jump.ts';
import { zFlowState } from './flows.ts';
import { zNatsRestarts } from './nats-restarts.ts';

/** Every service process responds on this subject, as it does on `$SRV.PING`. */
export const VITALS_SUBJECT = '$SRV.VITALS';

const zAmount = int({ min: 0 });

/** A server of MongoDB, Redis or Sentinel. `fault` completes a sentence about it, and is null if it works. */
export const zClusterMember = z.object({
  kind: z.string(),
  address: z.string(),
  fault: z.string().nullable(),
});
export type ClusterMember = z.infer<typeof zClusterMember>;

/** The last time that Redis refused a master's user. Anyone can cause `password`, but `permission` takes a login. */
const zMasterRedisAuthRefusal = z.object({
  master: z.string(),
  kind: z.enum(['password', 'permission']),
  at_ms: int(),
});
export type MasterRedisAuthRefusal = z.infer<typeof zMasterRedisAuthRefusal>;

/** A master that asks for pillars without being registered. Unless it has logged in to Redis, it could be anyone. */
const zUnregisteredMaster = z.object({ master: z.string(), has_login: z.boolean() });
export type UnregisteredMaster = z.infer<typeof zUnregisteredMaster>;

/**
 * Health data that only the process itself can observe. Unknown fields are ignored, so that later releases can add
 * more.
 */
export const zVitals = z.object({
  service: z.string(),
  host: z.string(),
  /** The file systems that the process writes to. */
  disks: z.array(z.object({ folder: z.string(), free_bytes: zAmount, total_bytes: zAmount })),
  /** The certificates in the process's files, and those presented by the servers that it connects to. */
  certificates: z.array(
    z.object({ name: z.string(), is_ca: z.boolean(), ends_at_ms: int(), lifetime_ms: int().optional() }),
  ),
  /** The first few files that a restart could not use. `fault` completes a sentence about one. */
  lost_files: z
    .object({
      pid: zAmount,
      count: zAmount,
      files: z.array(z.object({ path: z.string(), fault: z.string() })),
    })
    .optional(),
  /** Sent only by audit-sink: how many log files were moved or deleted, and where the newest belongs. */
  missing_audit_files: z.object({ count: zAmount, newest: z.string() }).optional(),
  /** The folders and certificate files that the process could not read. */
  unreadable: z.array(z.object({ path: z.string(), cause: z.string() })).optional(),
  /** Sent by pillar-api, pillar-merger and hook-runner. */
  installation_fault: zInstallationFault.optional(),
  /** Sent by pillar-api and pillar-merger: whether SQLite has found the store's file corrupt. */
  is_store_corrupt: z.boolean().optional(),
  /** The process's clock when it responded. */
  clock_ms: int().optional(),
  /** Sent by a process that has paused deletion by age. */
  date_jump: zDateJump.optional(),
  /** Sent by pillar-api and pillar-merger: the requests over HTTP, or from masters, since it started. */
  requests: zAmount.optional(),
  /** Sent only by pillar-api: the servers that its host has restarted in the past hour. */
  nats_restarts: z.array(zNatsRestarts).optional(),
  /** Sent only by pillar-api: its API_ROLE. */
  api_role: z.string().optional(),
  /** Sent only by audit-sink: the records that its webhook has accepted since the process started. */
  webhook_records: zAmount.optional(),
  /** Sent only by audit-sink, if its log will cover fewer days than AUDIT_LOG_MAXAGE. */
  audit_shortfall: z
    .object({ days: zAmount, wanted_days: zAmount, needed_files: zAmount, needed_gib: zAmount })
    .optional(),
  /**
   * Sent only by audit-sink, if records outlive its rotated files. Each percentage is of that kind's share
   * of `max_mib`, and `failure` is an error code.
   */
  audit_kept: z
    .object({
      is_enabled: z.boolean(),
      max_mib: zAmount,
      changes_percent: zAmount,
      lookups_percent: zAmount,
      has_overflowed: z.boolean(),
      tampered_ms: int().optional(),
      failure: z.string().optional(),
    })
    .optional(),
  /** The failing checks of a process that is not ready, and how long each has been failing. */
  unready: z.array(z.object({ check: z.string(), reason: z.string(), for_ms: zAmount })).optional(),
  /** Sent by pillar-api for MongoDB, and by pillar-merger for Redis and the Sentinels. */
  members: z.array(zClusterMember.extend({ role: z.string().optional() })).optional(),
  /** Sent only by pillar-api: what its last pass over all generated values found, and how long ago. */
  generated: z
    .object({
      age_ms: zAmount,
      overdue: z.array(
        z.object({ about: z.string(), count: zAmount, example: z.string(), is_urgent: z.boolean() }),
      ),
      authorities: z.array(z.object({ name: z.string(), expires_at_ms: int() })),
    })
    .optional(),
  /** Sent only by pillar-api: the grains that have changed a pillar most often, and how long ago. */
  changing_grains: z
    .array(z.object({ minion: z.string(), grain: z.string(), count: zAmount, age_ms: zAmount }))
    .optional(),
  /** Sent only by the leading tls-rotator: the `ExpiryAlertTimes` of each IngressTLS. */
  expiry_stages: z.array(z.object({ name: z.string(), warn_at_ms: int(), urgent_at_ms: int() })).optional(),
  /** The tokens that Salt masters have used recently. */
  master_tokens: z.array(
    z.object({
      master: z.string(),
      id: z.string(),
      ends_at_ms: int(),
      lifetime_ms: int().optional(),
      used_at_ms: int().optional(),
    }),
  ),
  /** The streams that did not acknowledge the process's last message, and when that message was sent. */
  unanswered: z.array(z.object({ stream: z.string(), sent_at_ms: int() })),
  /** The flows that are failing, have items waiting or have dropped some. */
  flows: z.array(zFlowState).optional(),
  /**
   * Sent only by hook-runner: the number of events with failed hooks that it is still retrying, and the number it gave
   * up on.
   */
  failed_events: z.object({ waiting: zAmount, given_up: zAmount }).optional(),
  /**
   * Sent only by hook-runner. `can_lead` is false for a standby that could not take over now. `hooks_digest` covers the
   * names and contents of the enabled hooks. `skipped_hooks` names as `EVENT/NAME` the files that look like hooks but
   * cannot be executed. `skipped_vetoes` repeats those whose event can veto. `lacks_veto_hook` is set by a leader
   * without the node-ready hook that the store expects.
   */
  hook_runner: z
    .object({
      role: z.enum(['leader', 'standby']),
      can_lead: z.boolean(),
      hooks_digest: z.string(),
      skipped_hooks: z.array(z.string()).optional(),
      skipped_vetoes: z.array(z.string()).optional(),
      lacks_veto_hook: z.boolean().optional(),
    })
    .optional(),
  /** Sent by pillar-api and crypto-kms: each sign-in issuer, and why the process cannot use it. */
  issuers: z.array(z.object({ issuer: z.string(), fault: z.string().nullable() })).optional(),
  /**
   * Sent only by crypto-kms, if a command supplies its root key: the result of the last check. `paused`
   * means that a check failed in a way that is not safe to repeat.
   */
  root_key: z
    .object({ state: z.enum(['ok', 'warning', 'failed', 'paused']), cause: z.string(), at_ms: int() })
    .optional(),
  /** Sent only by pillar-merger: the bridge keys that masters have used recently. */
  bridge_keys: z.array(zTimedBridgeKeyUse).optional(),
  /** Sent only by pillar-merger: why it cannot use the bridge's Redis. Brief faults are left out. */
  bridge_fault: z.string().optional(),
  /** Sent only by pillar-merger: why its trial merges fail. Brief faults are left out. */
  merge_fault: z.string().optional(),
  /** Sent only by pillar-merger, and empty unless its Redis user may run ACL LOG. */
  redis_refusals: z.array(zMasterRedisAuthRefusal).optional(),
  /** Sent only by pillar-merger. */
  unregistered_masters: z.array(zUnregisteredMaster).optional(),
  /** Sent only by pillar-merger: its PILLARENV_POLICY. */
  pillarenv_policy: z.string().optional(),
  /** Sent only by pillar-merger: whether it listens on Salt.Box's channel. */
  uses_salt_box: z.boolean().optional(),
  /** Sent only by pillar-merger: why it cannot respond on Salt.Box's channel. */
  salt_box_fault: z.string().optional(),
  /** Sent only by pillar-merger: how many clients subscribe to that channel, including the mergers. */
  salt_box_subscribers: zAmount.optional(),
});
export type Vitals = z.infer<typeof zVitals>;

/** The vitals that each service supplies itself. The bus adds the rest. */
export type ServiceVitals = Partial<Omit<Vitals, 'service' | 'host' | 'clock_ms' | 'unanswered' | 'flows'>>;

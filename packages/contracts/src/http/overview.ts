import { z } from 'zod';
import { zAuditEntry, zAuditFilter } from '../audit/search.ts';
import { zBridgeKeyUse } from '../bridge/key-use.ts';
import { int } from '../bus/codec.ts';
import { zHealthPart } from '../health/parts.ts';
import { zSaltAnswer } from '../health/salt-answer.ts';
import { zClusterMember } from '../health/vitals.ts';
import { zIssuerCheckResult } from '../identity/issuer-check-result.ts';
import { zMasterId, zMinionId } from '../names.ts';
import { zIngressTlsReport } from '../tls.ts';
import { pageSchema, secretField, zPageQuery, zTime, zTimeInput, zWarnings } from './common.ts';
import { zReferrer } from './effects.ts';
import { zPillarVersion } from './history.ts';
import { defineOperation } from './operation.ts';

const zCount = int({ min: 0 });

const zShowOrOmit = z.enum(['show', 'omit'], 'must be "show" or "omit"').optional();

const zHealthProblem = z.strictObject({
  /** Disks, backups and references count as `service`. */
  kind: z.enum(['service', 'stream', 'hook', 'generation', 'certificate', 'token']),
  /** `now`: something does not work. `soon`: something will stop working. */
  urgency: z.enum(['now', 'soon']),
  title: z.string(),
  /** Treated as secret because it can include a hook's output. */
  detail: secretField(z.string()),
  /** The check that found the problem. */
  check: z.string().optional(),
  /** The check's subject, such as a master, and the part of the installation that it concerns. */
  about: z.string().optional(),
  part: z.string().optional(),
  /** The checks that lack their evidence because of this problem, so that their silence proves nothing. */
  unknown: z.array(z.string()).optional(),
  /** For a hook: its event, the subject of the failed run, and the ID with which to repeat it, if that is possible. */
  run: z.strictObject({ event: z.string(), subject: z.string(), retry: z.string().optional() }).optional(),
  /** For an emergency change: the ID of its proposal. */
  proposal: z.string().optional(),
});
export type HealthProblem = z.infer<typeof zHealthProblem>;

const entryFields = {
  /** Urgent problems come first. */
  problems: z.array(zHealthProblem),
  warnings: zWarnings,
  /**
   * The check and subject behind each problem and warning. `text` is the problem's title, or the warning. Absent if
   * there are none.
   */
  findings: z
    .array(
      z.strictObject({ text: z.string(), check: z.string(), about: z.string(), part: z.string().optional() }),
    )
    .optional(),
};

const zHealthReport = z.strictObject({
  at: zTime,
  /** Whether Salt gets pillars, judged by the mergers' trial merges and each master's own report. */
  salt: zSaltAnswer.optional(),
  ...entryFields,
  /** The installation that the store belongs to. Absent until it has been matched with a keyring. */
  installation_id: z.string().optional(),
  /** The same entries for people to read, with one for each cause. Absent if nothing differs. */
  condensed: z.strictObject(entryFields).optional(),
  /**
   * The number of minions in each state, and when any master last got a pillar. Absent if the store is unreachable.
   */
  minions: z
    .strictObject({
      current: zCount,
      behind: zCount,
      failed: zCount,
      rejected: zCount,
      unknown: zCount,
      last_served_at: zTime.nullable(),
    })
    .optional(),
  /** The state and traffic of each service, server and audit backend. */
  parts: z.array(zHealthPart).optional(),
  /** The status of each IngressTLS. Absent unless tls-rotator answers. */
  rotations: z.array(zIngressTlsReport).optional(),
  /** One entry for each process. */
  services: z.array(
    z.strictObject({
      name: z.string(),
      version: z.string(),
      started_at: z.string().meta({ format: 'date-time' }),
    }),
  ),
  /** Where each process runs, including standbys. Only hook-runner has a `role`. */
  processes: z
    .array(
      z.strictObject({
        service: z.string(),
        host: z.string(),
        role: z.enum(['leader', 'standby']).optional(),
      }),
    )
    .optional(),
  /** The servers of MongoDB, and those of a Redis that has Sentinels. */
  members: z.array(z.strictObject(zClusterMember.shape)).optional(),
  /** The result of each process's last check of each sign-in issuer. */
  issuers: z.array(zIssuerCheckResult).optional(),
  /** The bridge keys that masters have used in the last day, or since the mergers started. */
  bridge_keys: z.array(zBridgeKeyUse).optional(),
  streams: z.array(z.strictObject({ name: z.string(), messages: zCount, bytes: zCount, max_bytes: zCount })),
  readers: z.array(z.strictObject({ stream: z.string(), name: z.string(), waiting: zCount })),
  /** Expiry times, earliest first. Tokens are named by their ID. */
  ends: z.array(z.strictObject({ kind: z.enum(['certificate', 'token']), name: z.string(), at: zTime })),
});
export type HealthReport = z.infer<typeof zHealthReport>;

/** Operations that summarize the estate and the installation. */
export const OVERVIEW_OPERATIONS = [
  defineOperation('GET /audit', {
    summary:
      'Searches the audit log for completed requests, newest first, without their bodies. A short or empty page can still have a `next_cursor`. If the log is behind, the first page has `complete_until`, after which records may be missing. It has `missing_files` if log files were moved or deleted. If the period begins before the full log does, the last page has `complete_since`, and also `kept_since` if changes and reveals go back further, with `lookups_since` if lookups do not go back as far. If nothing matches, `filter_note` on the last page says which filter is the cause',
    permission: 'audit:read',
    scope: 'estate',
    team: 'never',
    floor: true,
    query: zAuditFilter.extend(zPageQuery.shape).extend({ notes: zShowOrOmit, routine: zShowOrOmit }),
    answer: pageSchema(zAuditEntry).extend({
      unverified: zCount,
      complete_until: zTime.optional(),
      missing_files: zCount.optional(),
      complete_since: zTime.optional(),
      kept_since: zTime.optional(),
      lookups_since: zTime.optional(),
      searched_back_to: zTime.optional(),
      /** Says which filter matched nothing, or that the results match only in another letter case. */
      filter_note: secretField(z.string()).optional(),
    }),
    fields: {
      user: 'Only requests by this user, or that applied their proposal.',
      token_id: 'Only requests with this API token or sign-in, by its ID, including those that were refused.',
      verb: 'Only this verb, such as `update`.',
      resource: 'Only this kind of object, such as `pillars` or `pillars/reveal`.',
      namespace: 'Only objects in this namespace, such as `base`, `web` or `collection:web`.',
      name: "Only objects with this name. A pillar's records from before and after a rename are included, and so are a secret's lookups.",
      uid: "Only objects with this UID. With `resource=minions/secret`, a secret's pid finds the lookups that sent it.",
      cluster: 'Only records from this Kubernetes cluster.',
      audit_id: 'Only the request with this Audit-ID, which may begin with `urn:uuid:`.',
      kind: 'Only requests with this outcome. `notable`: all but `read`.',
      since: 'Only requests at or after this time.',
      until: 'Only requests at or before this time.',
      notes:
        '`show`: include what each write did and the reason that its caller gave. A page with a `next_cursor` then also says how far the search has come, in `searched_back_to`.',
      routine:
        "`omit`: leave out the writes that programs repeat by themselves, such as unchanged inventories and a cluster's lease renewals.",
    },
    example: { query: { resource: 'pillars', kind: 'change', limit: '10' } },
  }),
  defineOperation('GET /health', {
    summary:
      'Shows what needs attention: services, disks, streams, subscribers, hooks, generations, the last backup, and the expiry of certificates and tokens',
    permission: 'metrics:read',
    scope: 'estate',
    team: 'never',
    audited: { verb: 'get' },
    answer: zHealthReport,
  }),
  defineOperation('DELETE /health/services/:name', {
    summary: 'Stops expecting an optional service that has been removed. It is expected again if it responds',
    permission: 'service:write',
    scope: 'estate',
    team: 'never',
    params: z.strictObject({ name: z.enum(['tls-rotator'], 'must be an optional service: tls-rotator') }),
    audited: { resource: 'health', subresource: 'services' },
    example: { params: { name: 'tls-rotator' } },
  }),
  defineOperation('GET /counts', {
    summary: 'Counts the minions of each master and of each collection, including its descendants',
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    audited: { verb: 'get' },
    answer: z.strictObject({
      minions: zCount,
      masters: z.array(z.strictObject({ id: z.string(), minions: zCount })),
      collections: z.array(z.strictObject({ id: z.string(), minions: zCount })),
    }),
  }),
  defineOperation('GET /pillars/:pid/impact', {
    summary: 'Counts the minions that a pillar applies to, and those for which a later scope overrides it',
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    answer: z.strictObject({
      reached: zCount,
      overridden: zCount,
      /** For a team: the reached minions whose merge it may not read, which `overridden` leaves out. Omitted if none. */
      withheld: zCount.optional(),
      /** The minions for which a later scope's value is merged with it. Omitted if none, and for lookup secrets. */
      merged: zCount.optional(),
      /** The first 500 minions for which the pillar is overridden, each with the scope that overrides it. */
      overrides: z.array(
        z.strictObject({ master: z.string(), minion_id: z.string(), pillarenv: z.string() }),
      ),
      /** The first 500 pillars that refer to this pillar's name. Omitted if there are none. */
      used_by: z.array(zReferrer).optional(),
    }),
    example: { params: { pid: '$motd' } },
  }),
  defineOperation('GET /masters/:master/minions/:id/changes', {
    summary:
      "Lists the changes and deletions in a minion's current scopes, newest first, each with the previous version",
    permission: 'estate:read',
    scope: 'estate',
    team: 'own',
    params: z.strictObject({ master: zMasterId, id: zMinionId }),
    query: zPageQuery.extend({
      since: zTimeInput.optional(),
      until: zTimeInput.optional(),
      lookups: z.enum(['used', 'all'], 'must be "used" or "all"').optional(),
    }),
    answer: pageSchema(zPillarVersion.extend({ pid: z.string(), previous: zPillarVersion.optional() })),
    fields: {
      lookups:
        "`used`: leave out a lookup secret unless the minion is known to look it up, or one of the minion's pillars refers to it. Default: `all`.",
    },
    example: { params: { master: 'salt-west', id: 'web-1.example' }, query: { limit: '10' } },
  }),
] as const;

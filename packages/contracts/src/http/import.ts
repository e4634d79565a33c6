import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { zTeamName } from '../identity/teams.ts';
import { zTaskTokenDelivery } from '../identity/workload.ts';
import {
  zCollectionId,
  zMasterId,
  zMasterIdOrServices,
  zMinionId,
  zNewTemplateId,
  zPillarName,
  zTaskId,
  zTemplateId,
  zUserSub,
} from '../names.ts';
import { KEY_ORDER_PATTERN } from '../pillars/secret-order.ts';
import { zCollectionName, zCollectionRule } from './collections.ts';
import { secretField, secretIfMarked, zTimeInput } from './common.ts';
import { zEffects, zForceQuery, zPlanOutcome } from './effects.ts';
import { zInventoryFacts } from './inventories.ts';
import { zMasterUpdate } from './masters.ts';
import { zMinionPut } from './minions.ts';
import { defineOperation } from './operation.ts';
import { zPillarCreate } from './pillars.ts';
import { zSchemaRequirements } from './schemas.ts';
import { zServiceCreate } from './services.ts';
import { TASK_TARGET_FIELDS, zTaskState } from './tasks.ts';
import { zTemplateUpdate } from './templates.ts';

/** The media types for imports and exports: a stream of YAML documents, or newline-delimited JSON. */
export const BULK_MEDIA_TYPES = { yaml: 'application/yaml', json: 'application/x-ndjson' } as const;
export type BulkFormat = keyof typeof BULK_MEDIA_TYPES;

/**
 * The first and last record of an export. They are optional in an import, but since version 2, a file that has the
 * opening record must also have the closing one.
 */
export const zExportBoundaryRecord = z.strictObject({
  kind: z.literal('estate'),
  version: int({ min: 1, max: 2 }),
  /** The clock at the time of the export, for information only. */
  clock: int().optional(),
  incarnation: z.string().max(64).optional(),
  /** In the closing record: the number of records between the opening record and this one. */
  records: int().optional(),
  /** In the closing record: the number of adopted pillars that were skipped because an import cannot recreate them. */
  left_out: int().optional(),
  /** In the closing record: a digest of the pillars' names and readable values, which shows whether they were edited. */
  digest: z.string().max(64).optional(),
});

export const zCollectionRecord = z.strictObject({
  kind: z.literal('collection'),
  id: zCollectionId,
  name: zCollectionName,
  parent_id: zCollectionId.nullable().optional(),
  owner: zUserSub.optional(),
  /** If omitted, an existing rule is kept. Null removes the rule. */
  rule: zCollectionRule.nullable().optional(),
});

/** A master. Its tokens are not included, because they are never stored. */
export const zMasterRecord = z.strictObject({
  kind: z.literal('master'),
  id: zMasterId,
  ...zMasterUpdate.partial().shape,
});

export const zMinionRecord = z.strictObject({
  kind: z.literal('minion'),
  master: zMasterIdOrServices,
  id: zMinionId,
  ...zMinionPut.partial().shape,
});

/** The facts that a minion has reported about itself. If the minion is not registered, it becomes pending. */
export const zInventoryRecord = z.strictObject({
  kind: z.literal('inventory'),
  master: zMasterId,
  minion_id: zMinionId,
  facts: zInventoryFacts,
});

export const zTemplateRecord = zTemplateUpdate.extend({ kind: z.literal('template'), id: zNewTemplateId });

/** A task in any state, even one that has ended. Its minions and collections may no longer exist. */
export const zTaskRecord = z.strictObject({
  kind: z.literal('task'),
  id: zTaskId,
  tpl_id: zTemplateId,
  state: zTaskState,
  ...TASK_TARGET_FIELDS,
  expires_at: zTimeInput.nullable().optional(),
  ended_at: zTimeInput.nullable().optional(),
  delivery: zTaskTokenDelivery.optional(),
});

/** A service and its event types. Its hosts must enroll again, since their credentials are not exported. */
export const zServiceRecord = zServiceCreate.extend({
  kind: z.literal('service'),
  /** Limits `subscription` to the events that this team's viewers may read. */
  team: zTeamName.optional(),
});

/**
 * Like the body of `POST /pillars`. A secret is either plaintext, which the import encrypts, or an exported `$enc`
 * object. An exported outline has its `$enc` in `value`.
 */
export const zPillarRecord = zPillarCreate.omit({ created_by: true }).extend({
  kind: z.literal('pillar'),
  /** For `tgt_type: task_tpl`, the user that the defaults belong to. Defaults to the caller. */
  user: zUserSub.optional(),
  /** The exported key order of an encrypted value. */
  key_order: z.string().regex(KEY_ORDER_PATTERN, 'is not from an export').optional(),
});

/** A pillar's schema. Without a collection, it belongs to `base`. */
export const zSchemaRecord = zSchemaRequirements.extend({
  kind: z.literal('schema'),
  collection_id: zCollectionId.optional(),
  name: zPillarName,
});

/** One record of an import or export. Any records that it refers to must already exist or come earlier in the file. */
export const zBulkRecord = z.discriminatedUnion(
  'kind',
  [
    zExportBoundaryRecord,
    zCollectionRecord,
    zMasterRecord,
    zMinionRecord,
    zInventoryRecord,
    zTemplateRecord,
    zTaskRecord,
    zServiceRecord,
    zPillarRecord,
    zSchemaRecord,
  ],
  'must be estate, collection, master, minion, inventory, template, task, service, schema or pillar',
);
export type BulkRecord = z.infer<typeof zBulkRecord>;

const zFlag = z.enum(['true', 'false'], 'must be true or false');

export const zImportQuery = zForceQuery.extend({
  dry_run: zFlag.optional(),
  effects: zFlag.optional(),
  /** The value returned by a dry run. The import fails with 412 unless it makes exactly the same changes. */
  confirm: z
    .string()
    .regex(/^[0-9a-f]{64}$/u, 'is not from a dry run')
    .optional(),
  /** Allows the file to replace existing secrets, which is otherwise refused. */
  replace_secrets: zFlag.optional(),
  /** Must agree with the media type if both are given. */
  format: z.enum(['yaml', 'json']).optional(),
});

const zCounts = z.strictObject({ created: int(), updated: int(), unchanged: int() });

/** The changes that an import made, or would make. */
export const zImportReport = z.strictObject({
  dry_run: z.boolean(),
  /** True if no record in the file was rejected. */
  acceptable: z.boolean(),
  /** Identifies these changes and the state of the records that they affect. */
  confirm: z.string(),
  /** For a dry run, the clock of the estate that was compared. For a real import, the clock after it. */
  clock: int(),
  counts: z.strictObject({
    collections: zCounts,
    masters: zCounts,
    minions: zCounts,
    inventories: zCounts,
    templates: zCounts,
    tasks: zCounts,
    services: zCounts,
    pillars: zCounts,
    /** Left out if the file has no schema. */
    schemas: zCounts.optional(),
  }),
  /** The first changes, in the order of the file. The value of a secret is not shown. */
  diff: z.array(
    z.strictObject({
      line: int(),
      kind: z.enum([
        'collection',
        'master',
        'minion',
        'inventory',
        'template',
        'task',
        'service',
        'pillar',
        'schema',
      ]),
      op: z.enum(['create', 'update']),
      /** `scope name` for a pillar, and the ID for other records. */
      key: z.string(),
      is_secret: z.boolean().optional(),
      before: secretField(zValue, secretIfMarked).optional(),
      after: secretField(zValue, secretIfMarked).optional(),
      /** Describes a secret that is in the file as plaintext, for example `text, 8 characters`. */
      holds: secretField(z.string()).optional(),
    }),
  ),
  diff_more: z.boolean(),
  /** The first 100 records that a dry run rejects. */
  problems: z.array(
    z.strictObject({
      line: int(),
      code: z.string(),
      reason: z.string().optional(),
      field: z.string().optional(),
      detail: z.string(),
    }),
  ),
  /** Up to 100 warnings about values that may not be stored as intended. Warnings about secrets come first. */
  warnings: z.array(z.strictObject({ line: int(), detail: z.string() })),
  /** Present only if the request has `effects=true` and no record was rejected. */
  effects: zEffects.optional(),
  /** Describes the minions of `effects` by collections. */
  outcome: zPlanOutcome.optional(),
});
export type ImportReport = z.output<typeof zImportReport>;

export const zExportQuery = z.strictObject({
  format: z.enum(['yaml', 'json']).optional(),
  /** `sealed` exports secrets as they are stored, and requires permission to reveal them. `omit` leaves them out. */
  secrets: z.enum(['sealed', 'omit']).optional(),
});

export const BULK_OPERATIONS = [
  defineOperation('POST /import', {
    summary: 'Imports many records atomically',
    permission: 'pillar:write',
    scope: 'estate',
    team: 'never',
    reviewable: true,
    audited: { resource: 'pillars', subresource: 'import' },
    query: zImportQuery,
    answer: zImportReport,
    fields: { effects: 'With `dry_run`, also show the effects on minions. Default: `false`.' },
    accepts: Object.values(BULK_MEDIA_TYPES),
    example: {
      query: { dry_run: 'true' },
      text: {
        type: 'application/x-ndjson',
        body: '{"kind":"pillar","tgt_type":"root","name":"shell","value":"/bin/sh"}\n',
      },
    },
  }),
  defineOperation('GET /export', {
    summary: 'Exports a consistent snapshot of the estate. Exporting secrets also requires `secret:reveal`',
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    audited: { resource: 'pillars', subresource: 'export' },
    floor: true,
    query: zExportQuery,
    answers: Object.values(BULK_MEDIA_TYPES),
    example: { query: { format: 'json' } },
  }),
] as const;

import { z } from 'zod';
import { int, zValue } from '../codec.ts';
import {
  zCollectionId,
  zMasterId,
  zMinionId,
  zNewTemplateId,
  zPillarName,
  zTaskId,
  zTemplateId,
  zUserSub,
} from '../names.ts';
import { KEY_ORDER } from '../secret-order.ts';
import { zTaskDelivery } from '../workload.ts';
import { zCollectionName, zCollectionRule } from './collections.ts';
import { secretField, secretIfMarked, zTimeAsked } from './common.ts';
import { zEffects } from './effects.ts';
import { zInventoryFacts } from './inventories.ts';
import { zMasterUpdate } from './masters.ts';
import { zMinionPut } from './minions.ts';
import { operation } from './operation.ts';
import { zPillarCreate } from './pillars.ts';
import { zSchemaDemands } from './schemas.ts';
import { zServiceCreate } from './services.ts';
import { taskTargets, zTaskState } from './tasks.ts';
import { zTemplateUpdate } from './templates.ts';

/** Media types of an import and an export: a stream of YAML documents, or of JSON texts, one to a line. */
export const BULK_MEDIA_TYPES = { yaml: 'application/yaml', json: 'application/x-ndjson' } as const;
export type BulkFormat = keyof typeof BULK_MEDIA_TYPES;

/** The first and the last record of an export. An import needs none, but one that begins as an export ends as one, from version 2 on. */
export const zEstateRecord = z.strictObject({
  kind: z.literal('estate'),
  version: int({ min: 1, max: 2 }),
  /** The clock at the export. It is only for people to read. */
  clock: int().optional(),
  incarnation: z.string().max(64).optional(),
  /** At the end of an export: how many records stand between its first and this one. */
  records: int().optional(),
  /** At the end of an export: pillars of adopted records, which no import can make. */
  left_out: int().optional(),
});

export const zCollectionRecord = z.strictObject({
  kind: z.literal('collection'),
  id: zCollectionId,
  name: zCollectionName,
  parent_id: zCollectionId.nullable().optional(),
  owner: zUserSub.optional(),
  /** Left out: a rule that is there stays; null: there is none from now on. */
  rule: zCollectionRule.nullable().optional(),
});

/** A master without its tokens, which are not stored. */
export const zMasterRecord = z.strictObject({
  kind: z.literal('master'),
  id: zMasterId,
  ...zMasterUpdate.partial().shape,
});

export const zMinionRecord = z.strictObject({
  kind: z.literal('minion'),
  master: zMasterId,
  id: zMinionId,
  ...zMinionPut.partial().shape,
});

/** What a minion has told of itself. Without a minion of that name it waits for somebody to accept it. */
export const zInventoryRecord = z.strictObject({
  kind: z.literal('inventory'),
  master: zMasterId,
  minion_id: zMinionId,
  facts: zInventoryFacts,
});

export const zTemplateRecord = zTemplateUpdate.extend({ kind: z.literal('template'), id: zNewTemplateId });

/** A task as it is, also one that has ended. Minions and collections of it may be gone. */
export const zTaskRecord = z.strictObject({
  kind: z.literal('task'),
  id: zTaskId,
  tpl_id: zTemplateId,
  state: zTaskState,
  ...taskTargets,
  expires_at: zTimeAsked.nullable().optional(),
  ended_at: zTimeAsked.nullable().optional(),
  delivery: zTaskDelivery.optional(),
});

/** A service and its event types. Its hosts must enrol again, since their credentials are not exported. */
export const zServiceRecord = zServiceCreate.extend({ kind: z.literal('service') });

/**
 * As in `POST /pillars`. A secret is plain and is sealed on its way in, or comes as it was exported, `$enc`. An exported
 * outline has its `$enc` as `value`.
 */
export const zPillarRecord = zPillarCreate.omit({ created_by: true }).extend({
  kind: z.literal('pillar'),
  /** With tgt_type task_tpl: whose defaults; the caller's, when it is left out. */
  user: zUserSub.optional(),
  /** With a sealed value: the order of its keys, as it was exported. */
  key_order: z.string().regex(KEY_ORDER, 'is not from an export').optional(),
});

/** The schema of a pillar. Without a collection, it stands in `base`. */
export const zSchemaRecord = zSchemaDemands.extend({
  kind: z.literal('schema'),
  collection_id: zCollectionId.optional(),
  name: zPillarName,
});

/** One record of an import or an export. The records that it names must be in the estate, or come before it. */
export const zBulkRecord = z.discriminatedUnion(
  'kind',
  [
    ...([zEstateRecord, zCollectionRecord, zMasterRecord, zMinionRecord] as const),
    ...([zInventoryRecord, zTemplateRecord, zTaskRecord, zServiceRecord, zPillarRecord] as const),
    zSchemaRecord,
  ],
  'must be estate, collection, master, minion, inventory, template, task, service, schema or pillar',
);
export type BulkRecord = z.infer<typeof zBulkRecord>;

const zFlag = z.enum(['true', 'false'], 'must be true or false');

/** `POST /import` */
export const zImportQuery = z.strictObject({
  dry_run: zFlag.optional(),
  effects: zFlag.optional(),
  /** The value that a dry run gave. The import is refused (412) unless it makes exactly those changes. */
  confirm: z
    .string()
    .regex(/^[0-9a-f]{64}$/u, 'is not from a dry run')
    .optional(),
  /** A secret that is there gets the value in the file, sealed anew; otherwise that is refused. */
  replace_secrets: zFlag.optional(),
  /** The media type says it too; when both are there they must agree. */
  format: z.enum(['yaml', 'json']).optional(),
});

const zCounts = z.strictObject({ created: int(), updated: int(), unchanged: int() });

/** What an import does, or would do. */
export const zImportReport = z.strictObject({
  dry_run: z.boolean(),
  /** Nothing of the file is refused. */
  acceptable: z.boolean(),
  /** Names exactly these changes on exactly this state of what they touch. */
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
      /** `scope name` of a pillar, the id of the others. */
      key: z.string(),
      is_secret: z.boolean().optional(),
      before: secretField(zValue, secretIfMarked).optional(),
      after: secretField(zValue, secretIfMarked).optional(),
      /** Describes a secret that the file holds unencrypted: `text, 8 characters`. */
      holds: secretField(z.string()).optional(),
    }),
  ),
  diff_more: z.boolean(),
  /** The first hundred records that a dry run refuses. */
  problems: z.array(
    z.strictObject({
      line: int(),
      code: z.string(),
      reason: z.string().optional(),
      field: z.string().optional(),
      detail: z.string(),
    }),
  ),
  /** What may not be stored as it was meant: at most a hundred warnings, those of secrets first. */
  warnings: z.array(z.strictObject({ line: int(), detail: z.string() })),
  /** With `effects=true`, if no record is refused. */
  effects: zEffects.optional(),
});
export type ImportReport = z.output<typeof zImportReport>;

/** `GET /export` */
export const zExportQuery = z.strictObject({
  format: z.enum(['yaml', 'json']).optional(),
  /** `sealed`: as they are stored, for which the caller must be allowed to reveal; `omit`: left out. */
  secrets: z.enum(['sealed', 'omit']).optional(),
});

export const BULK_OPERATIONS = [
  operation('POST /import', {
    summary: 'Imports many records, all or nothing',
    permission: 'pillar:write',
    scope: 'estate',
    reviewable: true,
    audited: { resource: 'pillars', subresource: 'import' },
    query: zImportQuery,
    answer: zImportReport,
    fields: { effects: 'With `dry_run`: also show what changes for the minions. Default: `false`.' },
    accepts: Object.values(BULK_MEDIA_TYPES),
    example: {
      query: { dry_run: 'true' },
      text: {
        type: 'application/x-ndjson',
        body: '{"kind":"pillar","tgt_type":"root","name":"shell","value":"/bin/sh"}\n',
      },
    },
  }),
  operation('GET /export', {
    summary: 'Exports the estate of one moment. Secrets need `secret:reveal` too',
    permission: 'estate:read',
    scope: 'estate',
    audited: { resource: 'pillars', subresource: 'export' },
    floor: true,
    query: zExportQuery,
    answers: Object.values(BULK_MEDIA_TYPES),
    example: { query: { format: 'json' } },
  }),
] as const;

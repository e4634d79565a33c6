// Schemas for the `data` of Colonnade's events, which never contains a pillar's value. Streams keep events for
// a long time, so new fields must be optional, and the schemas ignore unknown fields.
import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { zTgtType } from '../names.ts';

const zStrings = z.array(z.string());

export const zPillarEventLocation = z.object({
  tgt_type: zTgtType,
  tgt_id: z.string(),
  pillarenv: z.string(),
  name: z.string(),
});
const zPillar = z.object({ pid: z.string(), ...zPillarEventLocation.shape, is_secret: z.boolean() });
const zRelocatedPillar = zPillar.extend({ from: zPillarEventLocation });

const zCollection = z.object({
  id: z.string(),
  name: z.string(),
  parent_id: z.string().nullable(),
  owner: z.string(),
});
/** `from` is present only if the collection's parent changed. */
const zUpdatedCollection = zCollection.extend({ from: zCollection.pick({ parent_id: true }).optional() });

/** Facts that are missing from the inventory are empty. */
const zFact = z.string().catch('');
const zFacts = z.object({
  hostname: zFact,
  os_name: zFact,
  os_version: zFact,
  os_service_pack: zFact,
  os_string: zFact,
  ips: zStrings.catch([]),
  agent_type: zFact,
  roles: zStrings.catch([]),
});
const zMinionName = z.object({ master: z.string(), id: z.string() });
const zMinion = zMinionName.extend({
  collections: zStrings,
  registered_by: z.string(),
  facts: zFacts.optional(),
});
const zInventory = zMinionName.extend({ state: z.enum(['pending', 'accepted']), facts: zFacts });

const zMaster = z.object({
  id: z.string(),
  envs: zStrings,
  on_unknown_minion: z.string(),
  serve: z.literal('generation').optional(),
});

const zTemplate = z.object({ id: z.string(), name: z.string() });
const zTask = z.object({
  id: z.string(),
  tpl_id: z.string(),
  state: z.string(),
  minions: z.array(z.object({ master: z.string(), minion_id: z.string() })),
  collections: zStrings,
});

/** `by` is the user who caused this event. `protections` lists those that applied when the proposal was made. */
const zProposal = z.object({
  id: z.string(),
  author: z.string(),
  by: z.string(),
  reason: z.string(),
  protections: zStrings,
});

/**
 * The events that pillar-api publishes. Each type consists of a kind of record and what happened to it, and forms the
 * last part of the NATS subject.
 */
export const ESTATE_EVENT_SCHEMAS = {
  'pillar.created': zPillar,
  'pillar.updated': zPillar,
  'pillar.deleted': zPillar,
  'pillar.renamed': zRelocatedPillar,
  'pillar.moved': zRelocatedPillar,
  'collection.created': zCollection,
  'collection.updated': zUpdatedCollection,
  'collection.deleted': zCollection,
  'minion.registered': zMinion,
  'minion.updated': zMinion,
  'minion.deleted': zMinion,
  /** The minion moved to another master. Its pillars get their own events. */
  'minion.moved': zMinion.extend({ from_master: z.string() }),
  'minion.inventory-received': zInventory,
  'minion.inventory-failed': z.object({ reason: zFact, inventory: z.string() }),
  'minion.inventory-deleted': zInventory,
  'master.registered': zMaster,
  'master.updated': zMaster,
  'master.deleted': zMaster,
  'template.created': zTemplate,
  'template.updated': zTemplate,
  'template.deleted': zTemplate,
  'task.created': zTask,
  'task.state_changed': zTask,
  'task.deleted': zTask,
  'proposal.created': zProposal,
  'proposal.approved': zProposal,
  'proposal.applied': zProposal,
  'proposal.closed': zProposal,
  /** Someone made an emergency write. */
  'proposal.overridden': zProposal,
  'protection.changed': z.object({ id: z.string(), is_deleted: z.boolean() }),
  /** Imported pillars do not get their own events. Instead, this event lists their scopes, split into parts. */
  'estate.imported': z.object({
    import_id: z.string(),
    part: int(),
    parts: int(),
    scopes: zStrings,
    pillars: z.object({ created: int(), updated: int(), deleted: int().optional() }),
    /** The pids of the changed pillars, if these are only a few techniques. */
    techniques: zStrings.optional(),
  }),
};

const zGeneration = z.object({ id: z.string(), updated_count: int(), failed_count: int() });

/** The events that hook-runner publishes when a generation ends. */
export const GENERATION_EVENT_SCHEMAS = {
  'generation.finished': zGeneration,
  'generation.failed': zGeneration,
};

const zKeyVersion = z.object({
  key: z.string(),
  version: int(),
  kid: z.string(),
  active_from: z.string(),
  erase_after: z.string().nullable(),
});
const zMinVersion = z.object({ key: z.string(), min_version: int(), before: int() });

/** The events that crypto-kms publishes about its keyring. */
export const KEY_EVENT_SCHEMAS = {
  /** A new version was created, manually or on schedule. It becomes active later. */
  'key.rotated': zKeyVersion,
  'key.activated': zKeyVersion,
  'key.retired': zKeyVersion,
  /** The minimum version was raised. */
  'key.barred': zMinVersion,
  /** The minimum version was lowered. */
  'key.unbarred': zMinVersion,
  'key.destroyed': zKeyVersion,
  'key.undestroyed': zKeyVersion,
  /** A destroyed version can no longer be restored. */
  'key.erased': zKeyVersion,
};

const zTlsNote = z.object({ reason: z.string(), message: z.string() });

/** The events that tls-rotator publishes. */
export const TLS_EVENT_SCHEMAS = {
  'tls.secrets_synced': zTlsNote,
  'tls.node_rotated': zTlsNote,
  'tls.rollout_stopped': zTlsNote,
  'tls.source_refused': zTlsNote,
  'tls.expires_soon': zTlsNote,
  'tls.recovered': zTlsNote,
};

/**
 * The schema of each event's `data`, by type. Readers should pick only the fields they use, to avoid depending on
 * others.
 */
export const EVENT_DATA_SCHEMAS = {
  ...ESTATE_EVENT_SCHEMAS,
  ...TLS_EVENT_SCHEMAS,
  ...KEY_EVENT_SCHEMAS,
  ...GENERATION_EVENT_SCHEMAS,
  'audit.alert': z.object({ alert: z.string(), backend: z.string(), details: zValue }),
};

export type AnyEventType = keyof typeof EVENT_DATA_SCHEMAS;

/** An event's `data` as it is published, with integers as bigints. */
export type EventData<Type extends AnyEventType> = z.input<(typeof EVENT_DATA_SCHEMAS)[Type]>;

import { type BulkRecord, ColonnadeError, type PillarContext } from '@colonnade/contracts';
import type {
  CollectionRecord,
  EstateStore,
  ImportChange,
  MasterRecord,
  MinionRecord,
  OutboxDraft,
  TaskRecord,
  TaskTemplateRecord,
} from '@colonnade/estate-store';
import { fromPlain, type Value, type ValueType, valuesEqual } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import type { RecordChange, StoredRecord } from '../estate/pipeline-types.ts';
import type { DeletedMinionHistoryStore } from '../generated-values/outlived-values.ts';
import { buildRecordChange } from '../pipeline/records.ts';
import type { SchemaEngine } from '../schemas/schema-engine.ts';
import type { OutlineSecretsPlan } from '../secrets/outlines/plan.ts';
import type { ExchangeGateway } from '../subscriptions/exchange.ts';

export type ImportRecordKind = Exclude<BulkRecord['kind'], 'estate'>;

/**
 * The plan for one record. `seal` is set for a secret that still needs encrypting, and `verify` for one that arrived
 * encrypted.
 */
export type PlannedRecord = {
  kind: ImportRecordKind;
  /** The record's name in reports. */
  key: string;
  change: ImportChange | undefined;
  /** The record that `change` replaces. */
  stored?: StoredRecord | undefined;
  isSecret?: boolean;
  before?: Value;
  after?: Value;
  seal?: PillarContext;
  verify?: PillarContext;
  /** The outline's secret fields and generated values, which crypto-kms has yet to encrypt or generate. */
  fields?: { context: PillarContext; stored: Value | undefined; plan: OutlineSecretsPlan; hidden: boolean };
  /** The outline without its new secrets. It is included in the digest but not in the report. */
  outline?: Value;
  /** Describes the secret value without revealing it. */
  holds?: string;
  /** The stored secret that the new value replaces. */
  replaces?: { context: PillarContext; value: Value; newType: ValueType };
  /** An inventory's event, which also says whether its minion exists. `import-events.ts` derives the others. */
  event?: OutboxDraft;
  /** Names the generated values that are not imported. */
  warnings?: string[];
};

/** A planned record and the line it starts on. */
export type PlannedRecordWithLine = { line: number; planned: PlannedRecord };

export type PlanningContext = {
  principal: Principal;
  store: Pick<EstateStore, 'findPillar' | 'listVersions'> & DeletedMinionHistoryStore;
  lookup: ImportLookup;
  /** `Estate.checkRecord` for this caller. */
  check(record: RecordChange): Promise<void>;
  schemas: Pick<SchemaEngine, 'check' | 'findViolations' | 'findNewViolations'>;
  subscriptions: Pick<ExchangeGateway, 'plan'>;
  replaceSecrets: boolean;
  /** git/plain-values.ts checks the plain values that a repository's files put in the place of secrets. */
  isFromFiles?: true;
};
export type ImportRecord<K extends ImportRecordKind> = Extract<BulkRecord, { kind: K }>;

/**
 * Returns the before and after of a record that changes. Until `sealPlannedRecords` has run, `after` may hold
 * plaintext.
 */
export function toRecordChange({ change, stored }: Pick<PlannedRecord, 'change' | 'stored'>): RecordChange {
  const record = change && buildRecordChange(change, stored);
  if (record === undefined) throw new ColonnadeError('internal', 'the plan does not change this record');
  return record;
}

/** Converts the old and new states to values for the report's diff. */
export function toDiffValues(before: object | undefined, after: object): { before?: Value; after: Value } {
  return { ...(before === undefined ? {} : { before: fromPlain(before) }), after: fromPlain(after) };
}

export function isUnchanged({ before, after }: { before?: Value; after: Value }): boolean {
  return before !== undefined && valuesEqual(before, after);
}

export function createUnknownMasterError(): ColonnadeError {
  return new ColonnadeError('unknown_master', 'master: no such master', { field: 'master' });
}

type Store = Pick<
  EstateStore,
  | 'getMaster'
  | 'getMinion'
  | 'getCollection'
  | 'getTask'
  | 'getTemplate'
  | 'getInventory'
  | 'getService'
  | 'getSchema'
>;

/** The estate as it will be after the changes planned so far, so that later records can refer to earlier ones. */
export type ImportLookup = Store & {
  recordChange(change: ImportChange): void;
  hasService(id: string): Promise<boolean>;
  /** Fetches the minions that are not cached yet, in a single query. */
  readMinions(
    minionRefs: readonly { master: string; id: string }[],
    pick: EstateStore['pickMinions'],
  ): Promise<void>;
  /** Replaces the prefetched inventories, which are too large to keep for a whole import. */
  setInventories(picked: PickedInventories): void;
};
type PickedInventories = Awaited<ReturnType<EstateStore['pickInventories']>>;

/** The tick of a record that is planned but not stored yet. */
export const PLANNED_TICK = -1;

const PLACEHOLDER_METADATA = {
  createdBy: '',
  updatedBy: '',
  createdAtMs: 0,
  updatedAtMs: 0,
  tick: PLANNED_TICK,
};

export function createImportLookup(store: Store): ImportLookup {
  const masters = new Map<string, MasterRecord | undefined>();
  const minions = new Map<string, MinionRecord | undefined>();
  const collections = new Map<string, CollectionRecord | undefined>();
  const templates = new Map<string, TaskTemplateRecord | undefined>();
  const tasks = new Map<string, TaskRecord | undefined>();
  const plannedServices = new Set<string>();
  let inventories: PickedInventories = new Map();
  return {
    hasService: async (id) => plannedServices.has(id) || (await store.getService(id)) !== undefined,
    getMaster: (id) => readCached(masters, id, () => store.getMaster(id)),
    getMinion: (master, id) => readCached(minions, `${master}/${id}`, () => store.getMinion(master, id)),
    getCollection: (id) => readCached(collections, id, () => store.getCollection(id)),
    getTask: (id) => readCached(tasks, id, () => store.getTask(id)),
    getTemplate: (id) => readCached(templates, id, () => store.getTemplate(id)),
    // No record depends on these, so they ignore the planned changes.
    getInventory: async (master, id) =>
      inventories.has(`${master}/${id}`)
        ? inventories.get(`${master}/${id}`)
        : await store.getInventory(master, id),
    getService: (id) => store.getService(id),
    getSchema: (id) => store.getSchema(id),
    async readMinions(minionRefs, pick) {
      const keys = new Set(minionRefs.map(({ master, id }) => `${master}/${id}`)).difference(minions);
      for (const [key, minion] of await pick([...keys])) minions.set(key, minion);
    },
    setInventories(picked) {
      inventories = picked;
    },
    recordChange(change) {
      if (change.kind === 'service.put') plannedServices.add(change.record.id);
      if (change.kind === 'master.put')
        masters.set(change.record.id, { ...change.record, tick: PLANNED_TICK });
      if (change.kind === 'minion.put') {
        const { master, id } = change.record;
        minions.set(`${master}/${id}`, { ...change.record, tick: PLANNED_TICK });
      }
      if (change.kind === 'collection.put')
        collections.set(change.record.id, { ...change.record, tick: PLANNED_TICK });
      // Schemas are large, and no later record needs them.
      if (change.kind === 'template.put')
        templates.set(change.record.id, { ...change.record, schema: true, ...PLACEHOLDER_METADATA });
      if (change.kind === 'task.copy')
        tasks.set(change.record.id, { ...change.record, ...PLACEHOLDER_METADATA });
    },
  };
}

async function readCached<T>(cache: Map<string, T>, key: string, read: () => Promise<T>): Promise<T> {
  if (cache.has(key)) return cache.get(key) as T;
  const value = await read();
  cache.set(key, value);
  return value;
}

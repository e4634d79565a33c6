import type { ResolvedTarget } from '@colonnade/contracts';
import { type Document, Long, ObjectId } from 'mongodb';
import {
  estateChangedError,
  type ImportChange,
  packImportChanges,
  type StagedImport,
} from '../mutations/import.ts';
import { getPillarValue, type PackedMutation, packMutation } from '../mutations/mutations.ts';
import { checkPillarTarget } from '../mutations/pillars.ts';
import type { PillarDraft, Tx } from '../mutations/tx.ts';
import { packValueAsText, unpackValueText } from '../records/value-text.ts';
import { getKid } from '../rules/key-use.ts';
import { toMinionKey } from '../rules/page.ts';
import { checkMinionTarget, checkPidUnused, getRequiredTarget } from '../rules/pillar-target.ts';
import type { Connection } from './connection.ts';
import { fromPillar, type StagedImportDocument, toNumber } from './documents.ts';
import { getDuplicateKeyFields } from './errors.ts';
import { putMinions } from './put-minions.ts';
import { INDEX } from './schema.ts';
import { getFieldsToUnset, packStoredValue, readStoredValue, type StoredValue } from './stored-value.ts';
import { flushBufferedInserts, type SharedTransaction } from './transaction.ts';

/** The number of staged documents applied per step. Only one step is held in memory at a time. */
const BATCH_SIZE = 500;

/** Staged changes hold their values in the same form as a stored pillar. */
type StagedCreate = { kind: 'pillar.create'; record: Omit<PillarDraft, 'value'> & { value: StoredValue } };
type StagedUpdate = {
  kind: 'pillar.update';
  pid: string;
  expectTick?: number;
  value: StoredValue;
  isSecret: boolean;
};
/** All other changes are stored as JSON text, because the driver cannot store `undefined`. */
type StagedJsonChange = { kind: string; body: string };

type Database = Pick<Connection, 'tables' | 'limit'>;

/** Adds changes to an import, creating the import on the first call. */
export async function stageImport(
  { tables, limit }: Database,
  id: string,
  changes: readonly ImportChange[],
): Promise<void> {
  const packed = packImportChanges(changes, packStoredValue);
  const header = await tables.imports.findOneAndUpdate(
    { import_id: id, seq: 0 },
    { $set: { touched_at: new Date() }, $inc: { staged: packed.length } },
    { ...limit, upsert: true, returnDocument: 'after', hint: INDEX.importRow },
  );
  const offset = toNumber(header?.staged ?? 0) - packed.length;
  const documents = packed.map((packedChange, i) => {
    const change = toDocument(packedChange, changes[i] as ImportChange);
    const kid = getKid(getPillarValue(changes[i] as ImportChange) ?? null);
    const kidField = kid === undefined ? {} : { kid };
    return {
      _id: new ObjectId(),
      import_id: id,
      seq: offset + i + 1,
      change,
      ...kidField,
    } as StagedImportDocument;
  });
  if (documents.length > 0) await tables.imports.insertMany(documents, limit);
}

function toDocument(
  change: PackedMutation,
  unpacked: ImportChange,
): StagedCreate | StagedUpdate | StagedJsonChange {
  if (change.kind === 'pillar.move' || change.kind === 'pillar.restore')
    return { kind: change.kind, body: JSON.stringify(packMutation(unpacked, packValueAsText)) };
  if (change.kind === 'pillar.create') return change as StagedCreate;
  if (change.kind !== 'pillar.update') return { kind: change.kind, body: JSON.stringify(change) };
  const { expectTick, ...rest } = change;
  const expected = expectTick === undefined ? {} : { expectTick: Long.fromNumber(expectTick) };
  return { ...rest, ...expected } as StagedUpdate;
}

/** A move or restore has its value as text, because BSON's types would not survive JSON. */
function fromBody(change: PackedMutation): PackedMutation {
  const repack = (text: unknown) => packStoredValue(unpackValueText(text as string));
  if (change.kind === 'pillar.move') return { ...change, value: repack(change.value) };
  if (change.kind !== 'pillar.restore') return change;
  return { ...change, record: { ...change.record, value: repack(change.record.value) } };
}

/** Gives access to the staged changes, so that they can be applied in one transaction. */
export function createStagedImport(group: SharedTransaction, id: string): StagedImport {
  const { tables, queryOptions } = group;
  const rowOptions = { ...queryOptions, hint: INDEX.importRow };
  async function* readChanges(condition: Document): AsyncGenerator<Document[]> {
    for (let after = 0; ;) {
      const options = { ...rowOptions, sort: INDEX.importRow, limit: BATCH_SIZE };
      const filter = { import_id: id, seq: { $gt: after }, ...condition };
      const documents = await tables.imports.find(filter, options).toArray();
      if (documents.length > 0) yield documents.map(({ change }) => change ?? {});
      if (documents.length < BATCH_SIZE) return;
      after = toNumber(documents.at(-1)?.seq ?? after);
    }
  }
  return {
    async count() {
      const header = await tables.imports.findOne({ import_id: id, seq: 0 }, rowOptions);
      const stagedFilter = { import_id: id, seq: { $gt: 0 } };
      return header === null
        ? undefined
        : Number(await tables.imports.countDocuments(stagedFilter, rowOptions));
    },
    async findKid(kids) {
      const document = await tables.imports.findOne({ import_id: id, kid: { $in: [...kids] } }, rowOptions);
      return document?.kid;
    },
    async *readOtherChanges() {
      for await (const changes of readChanges({ 'change.body': { $exists: true } }))
        yield changes.map(({ body }) => fromBody(JSON.parse(body)));
    },
    putMinions: (tx, puts) => putMinions(group, tx, puts),
    async applyPillars(tx) {
      const targets = new Set<string>();
      for await (const changes of readChanges({ 'change.body': { $exists: false } })) {
        await createPillars(group, tx, changes as StagedCreate[], targets);
        await updatePillars(group, tx, changes as StagedUpdate[]);
        await flushBufferedInserts(group);
      }
    },
    discard: async () => void (await tables.imports.deleteOne({ import_id: id, seq: 0 }, rowOptions)),
  };
}

async function createPillars(
  { tables, queryOptions, appended }: SharedTransaction,
  tx: Tx,
  changes: readonly StagedCreate[],
  targets: Set<string>,
): Promise<void> {
  const records = changes.filter(({ kind }) => kind === 'pillar.create').map(({ record }) => record);
  if (records.length === 0) return;
  const { by, atMs, tick } = tx;
  const pids = records.map(({ pid }) => pid);
  checkPidUnused((await tables.versions.findOne({ pid: { $in: pids } }, queryOptions)) !== null);
  await checkTargets(tx, records, targets);
  for (const { pillarenv } of records) tx.markChanged(`scope:${pillarenv}`);
  const writeMetadata = { createdBy: by, updatedBy: by, createdAtMs: atMs, updatedAtMs: atMs, tick };
  const documents = records.map((record) =>
    fromPillar({ ...record, ...writeMetadata }, repackValue(record.value)),
  );
  try {
    await tables.pillars.insertMany(documents, queryOptions);
  } catch (error) {
    throw getDuplicateKeyFields(error) === undefined ? error : estateChangedError();
  }
  for (const { _id, ...rest } of documents) {
    appended.versions.push({ ...rest, op: 'create', purged: false } as never);
  }
}

/**
 * Checks that the targets exist. Minions are checked with a single query, because there can be many.
 * @param checkedKeys the other targets that earlier steps have already found
 */
async function checkTargets(
  tx: Tx,
  targets: readonly ResolvedTarget[],
  checkedKeys: Set<string>,
): Promise<void> {
  const minions = new Set<string>();
  for (const target of targets) {
    const requiredTarget = getRequiredTarget(target);
    const key = `${target.tgtType}:${target.tgtId}:${target.pillarenv}`;
    if (requiredTarget?.kind === 'minion') minions.add(toMinionKey(requiredTarget));
    else if (!checkedKeys.has(key)) {
      await checkPillarTarget(tx, target, { newSince: tx.tick });
      checkedKeys.add(key);
    }
  }
  for (const minion of (await tx.rows.getAll('minions', [...minions])).values())
    checkMinionTarget(minion !== undefined);
}

async function updatePillars(
  { tables, queryOptions, appended }: SharedTransaction,
  tx: Tx,
  changes: readonly StagedUpdate[],
): Promise<void> {
  const updates = changes.filter(({ kind }) => kind === 'pillar.update');
  if (updates.length === 0) return;
  const updateMetadata = { updated_by: tx.by, updated_at: new Date(tx.atMs), tick: Long.fromNumber(tx.tick) };
  const values = new Map(updates.map(({ pid, value }) => [pid, repackValue(value)]));
  const operations = updates.map(({ pid, expectTick, isSecret }) => {
    const value = values.get(pid) as StoredValue;
    const expected = expectTick === undefined ? {} : { tick: Long.fromNumber(toNumber(expectTick)) };
    const change = {
      $set: { ...value, is_secret: isSecret, ...updateMetadata },
      $unset: getFieldsToUnset(value),
    };
    return { updateOne: { filter: { pid, ...expected }, update: change as object, hint: INDEX.pillarPid } };
  });
  const { matchedCount } = await tables.pillars.bulkWrite(operations, queryOptions);
  if (Number(matchedCount) !== updates.length) throw estateChangedError();
  const options = { ...queryOptions, hint: INDEX.pillarPid };
  const documents = await tables.pillars.find({ pid: { $in: [...values.keys()] } }, options).toArray();
  for (const { _id, ...document } of documents) {
    const stored = values.get(document.pid) as StoredValue;
    const rest = Object.entries(document).filter(
      ([field]) => !Object.hasOwn(getFieldsToUnset({} as never), field),
    );
    appended.versions.push({ ...Object.fromEntries(rest), ...stored, op: 'update', purged: false } as never);
    tx.markChanged(`scope:${document.pillarenv}`);
  }
}

/** Repacks a value before it is written, because the driver treats some object keys specially. */
function repackValue(stored: StoredValue): StoredValue {
  return packStoredValue(readStoredValue(stored as Document));
}

/** Deletes an import's documents, starting with the one that describes the import itself. */
export async function dropImport({ tables, limit }: Database, id: string): Promise<void> {
  await tables.imports.deleteOne({ import_id: id, seq: 0 }, { ...limit, hint: INDEX.importRow });
  await tables.imports.deleteMany({ import_id: id }, { ...limit, hint: INDEX.importRow });
}

/** @returns the number of idle imports that were deleted */
export async function sweepImports({ tables, limit }: Database, idleMs: number): Promise<number> {
  const idleFilter = { touched_at: { $lt: new Date(Date.now() - idleMs) } };
  const idleImports = await tables.imports
    .find(idleFilter, { ...limit, hint: INDEX.importTouched })
    .toArray();
  for (const { import_id } of idleImports) await dropImport({ tables, limit }, import_id);
  return idleImports.length;
}

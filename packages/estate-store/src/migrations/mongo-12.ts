import { type Db, Long } from 'mongodb';
import type { RecordDocument } from '../mongo/connection.ts';
import { toNumber } from '../mongo/documents.ts';
import { isUnauthorized } from '../mongo/errors.ts';
import { TRANSACTION_OPTIONS } from '../mongo/options.ts';
import { INDEX } from '../mongo/schema.ts';
import { COLLECTION_NAME_BY_TABLE } from '../mongo/table-names.ts';
import {
  convertEventData,
  convertRepository,
  convertSubscription,
  DATE_LEASE,
  EXPECTATION_LEASE_PREFIX,
  INSTALLATION_NOTE_ID,
} from './hidden-data.ts';

const BY_ID = { hint: INDEX.id };

const open = (db: Db, table: keyof typeof COLLECTION_NAME_BY_TABLE) =>
  db.collection<RecordDocument>(COLLECTION_NAME_BY_TABLE[table]);

/** No update overwrites a newer one, because a process that has lost the lock may still be running this. */
export async function moveHiddenData(db: Db): Promise<void> {
  await moveMetadata(db);
  const services = open(db, 'services');
  for await (const { _id, subscription } of services.find({ subscription: { $type: 'string' } }, BY_ID)) {
    const change = { $set: { subscription: convertSubscription(subscription) } };
    await services.updateOne({ _id, subscription }, change, BY_ID);
  }

  const repositories = open(db, 'repositories');
  for await (const { _id, owns, owns_since, scope_ticks, tick } of repositories.find({}, BY_ID)) {
    const { scopeTicks, keepsTeam } = convertRepository(owns, toNumber(owns_since), scope_ticks ?? undefined);
    const change = { $set: { scope_ticks: scopeTicks }, ...(!keepsTeam && { $unset: { team: '' } }) };
    await repositories.updateOne({ _id, tick }, change, BY_ID);
  }

  await moveTraces(db);
}

async function moveMetadata(db: Db): Promise<void> {
  const save = (_id: string, value: string) =>
    open(db, 'meta').updateOne({ _id }, { $setOnInsert: { value } }, { upsert: true });
  const notes = open(db, 'notes');
  const note = await notes.findOne({ _id: INSTALLATION_NOTE_ID });
  if (note !== null) {
    await save('installation', note.reason);
    await notes.deleteOne({ _id: INSTALLATION_NOTE_ID }).catch(ignoreUnauthorized);
  }

  const leases = open(db, 'leases');
  for (const { _id, holder, expires_at } of await leases.find({}, BY_ID).toArray()) {
    const isExpectation = _id.startsWith(EXPECTATION_LEASE_PREFIX);
    if (_id !== DATE_LEASE && !isExpectation) continue;
    // A copy has its leases without their holders.
    if (!isExpectation && holder !== '') await save('last-date', holder);
    if (isExpectation && expires_at.getTime() > 0)
      await save(`expected:${_id.slice(EXPECTATION_LEASE_PREFIX.length)}`, 'yes');
    await leases.deleteOne({ _id }).catch(ignoreUnauthorized);
  }
}

/** pillar-api's role may not update the outbox, so each row is replaced in a transaction. */
async function moveTraces(db: Db): Promise<void> {
  const outbox = open(db, 'outbox');
  await using session = db.client.startSession();
  for await (const row of outbox.find({ data: /"traceparent"/u }, BY_ID)) {
    const event = convertEventData(row.data);
    if (event === undefined) continue;
    const { data, trace } = event;
    await session.withTransaction(async () => {
      const { deletedCount } = await outbox.deleteOne({ _id: row._id }, { session });
      const tick = Long.fromNumber(toNumber(row.tick));
      if (deletedCount > 0)
        await outbox.insertOne({ ...row, tick, data, ...(trace && { trace }) }, { session });
    }, TRANSACTION_OPTIONS);
  }
}

/** pillar-api's role may not remove notes or leases. Nothing reads the ones that stay. */
function ignoreUnauthorized(error: unknown): void {
  if (!isUnauthorized(error)) throw error;
}

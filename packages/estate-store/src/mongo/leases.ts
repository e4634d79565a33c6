import { type Collection, Long } from 'mongodb';
import type { EstateStore } from '../port.ts';
import type { StoredLease } from '../records/bookkeeping.ts';
import { checkFence, checkTtl } from '../rules/lease.ts';
import type { LeaseDocument } from './documents.ts';
import { INDEX } from './schema.ts';
import { flushBufferedInserts, type SharedTransaction } from './transaction.ts';

/**
 * Takes or renews a lease, using the server's clock. A holder that renews in time keeps its fence. Taking an expired
 * lease gives a higher fence, even to the same holder. This is a single operation, so it is atomic even outside a
 * transaction.
 * @throws ColonnadeError bad_request
 */
export async function acquireLease(
  leases: Collection<LeaseDocument>,
  queryOptions: object,
  { name, holder, ttlMs }: { name: string; holder: string; ttlMs: number },
): Promise<StoredLease | undefined> {
  checkTtl(ttlMs);
  // Compare as numbers, because MongoDB-compatible servers compare a stored date with $$NOW incorrectly.
  const isAlive = { $gt: [{ $toLong: '$expires_at' }, { $toLong: '$$NOW' }] };
  const isRefused = { $and: [isAlive, { $ne: ['$holder', { $literal: holder }] }] };
  const newExpiry = { $add: ['$$NOW', ttlMs] };
  const expiresSooner = { $lte: [{ $toLong: '$expires_at' }, { $toLong: newExpiry }] };
  const nextFence = { $add: [{ $ifNull: ['$fence', 0] }, 1] };
  const change = {
    holder: { $cond: [isRefused, '$holder', { $literal: holder }] },
    fence: { $cond: [isAlive, '$fence', nextFence] },
    // Cap the expiry, so that nobody waits longer than one TTL after the server's clock is set back.
    expires_at: { $cond: [{ $and: [isRefused, expiresSooner] }, '$expires_at', newExpiry] },
  };
  const options = { ...queryOptions, upsert: true, returnDocument: 'after' } as const;
  const lease = await leases.findOneAndUpdate({ _id: name }, [{ $set: change }], options);
  if (lease === null || lease.holder !== holder) return undefined;
  return { name, holder, fence: lease.fence, expiresAtMs: lease.expires_at.getTime() };
}

/** Makes the lease available immediately. The document is kept because its fence must never decrease. */
export async function releaseLease(
  leases: Collection<LeaseDocument>,
  queryOptions: object,
  { name, holder }: { name: string; holder: string },
): Promise<void> {
  const change = { $set: { expires_at: new Date(0) } };
  await leases.updateOne({ _id: name, holder }, change, { ...queryOptions, hint: INDEX.id });
}

/**
 * Drops published outbox rows. It also writes the lease as the last step, so that the transaction fails if the holder
 * changes in the meantime.
 * @throws ColonnadeError `conflict` if the fence is outdated, in which case nothing is dropped
 */
export async function dropOutbox(
  group: SharedTransaction,
  { tick, index }: Parameters<EstateStore['dropOutbox']>[0],
  lease: Parameters<EstateStore['dropOutbox']>[1],
): Promise<void> {
  const { tables, queryOptions } = group;
  await flushBufferedInserts(group);
  const upTo = Long.fromNumber(tick);
  const published = { $or: [{ tick: { $lt: upTo } }, { tick: upTo, index: { $lte: index } }] };
  await tables.outbox.deleteMany(
    { tick: { $lte: upTo }, ...published },
    { ...queryOptions, hint: INDEX.outbox },
  );
  const leaseFilter = { _id: lease.name, fence: lease.fence };
  const options = { ...queryOptions, hint: INDEX.id };
  const { matchedCount } = await tables.leases.updateOne(leaseFilter, { $inc: { drops: 1 } }, options);
  checkFence(matchedCount === 1);
}

import type { Db } from 'mongodb';
import type { RecordDocument } from '../mongo/connection.ts';
import { INDEX } from '../mongo/schema.ts';
import { COLLECTION_NAME_BY_TABLE } from '../mongo/table-names.ts';
import { EXTENDED_TOKENS_KEY, selectExtendedTokens } from './extended-tokens.ts';

export async function noteExtendedTokens(db: Db): Promise<void> {
  const open = (table: keyof typeof COLLECTION_NAME_BY_TABLE) =>
    db.collection<RecordDocument>(COLLECTION_NAME_BY_TABLE[table]);
  const readAll = (table: 'masters' | 'reports' | 'tokens', filter = {}) =>
    open(table).find(filter, { hint: INDEX.id }).toArray();
  const masters = await Array.fromAsync(await readAll('masters'), async ({ _id: master, token_ids }) => ({
    tokenIds: token_ids as string[],
    hasMinions: (await open('minions').findOne({ master }, { hint: INDEX.minion })) !== null,
  }));
  const prefix = 'credential:';
  const notes = await readAll('reports', { _id: { $regex: `^${prefix}` } });
  const value = selectExtendedTokens(
    masters,
    new Map(notes.map(({ _id, used_at }) => [_id.slice(prefix.length), Number(used_at ?? 0)])),
    (await readAll('tokens')).map(({ last_used_at, created_at }) => Number(last_used_at ?? created_at)),
  );
  if (value === undefined) return;
  const note = { $setOnInsert: { value } };
  await open('meta').updateOne({ _id: EXTENDED_TOKENS_KEY }, note, { upsert: true, hint: INDEX.id });
}

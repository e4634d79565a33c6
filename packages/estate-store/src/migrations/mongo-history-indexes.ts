import { type Db, type Document, MongoNetworkTimeoutError, MongoServerError } from 'mongodb';
import { INDEX, IS_RELOCATION } from '../mongo/schema.ts';
import { COLLECTION_NAME_BY_TABLE } from '../mongo/table-names.ts';

type Index = { key: Document; partialFilterExpression?: Document };

/** MongoDB's code for a hint whose index is missing or unfinished. */
const BAD_VALUE = 2;

const INDEXES: Readonly<Record<string, Index[]>> = {
  [COLLECTION_NAME_BY_TABLE.pillars]: [
    { key: INDEX.pillarOutlineEnv, partialFilterExpression: { has_outline: true } },
  ],
  [COLLECTION_NAME_BY_TABLE.former]: [{ key: INDEX.formerTick }],
  [COLLECTION_NAME_BY_TABLE.versions]: [
    { key: INDEX.versionTick },
    { key: INDEX.versionTime },
    { key: INDEX.versionOutline, partialFilterExpression: { has_outline: true } },
    { key: INDEX.deletion, partialFilterExpression: { op: 'delete' } },
    { key: INDEX.relocationTick, partialFilterExpression: IS_RELOCATION },
    { key: INDEX.relocationTime, partialFilterExpression: IS_RELOCATION },
  ],
};

/** Creates the indexes that find recent changes, and waits until they are ready, even if another process builds them. */
export async function addHistoryIndexes(db: Db): Promise<void> {
  for (const [name, indexes] of Object.entries(INDEXES)) {
    while (!(await areReady(db, name, indexes))) {
      try {
        // By default, a build would wait for a member that is down.
        await db.collection(name).createIndexes(indexes, { commitQuorum: 'majority' });
        break;
      } catch (error) {
        // A long history takes more time than one request may, but the server keeps building.
        if (!(error instanceof MongoNetworkTimeoutError)) throw error;
      }
    }
  }
}

/** Tries each index, because MongoDB's list includes those that it is still building. */
async function areReady(db: Db, name: string, indexes: readonly Index[]): Promise<boolean> {
  try {
    for (const { key: hint, partialFilterExpression } of indexes) {
      const probeFilter = Object.fromEntries(Object.keys(hint).map((field) => [field, '']));
      await db.collection(name).findOne({ ...probeFilter, ...partialFilterExpression }, { hint });
    }
    return true;
  } catch (error) {
    if (error instanceof MongoServerError && error.code === BAD_VALUE) return false;
    throw error;
  }
}

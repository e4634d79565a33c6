import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { TestContext } from 'node:test';
import { type EstateStore, openMongoStore, openSqliteStore } from '@colonnade/estate-store';
import { MongoClient } from 'mongodb';
import { startTestMongo } from './mongo.ts';
import { tempDir } from './temp.ts';

/** An empty estate that tells how much its database has to read. */
export type CountedStore = AsyncDisposable & {
  store: EstateStore;
  /** Counts the rows and index entries that the database visits, even if it doesn't return them. */
  countVisitedRows(run: () => Promise<unknown>): Promise<number>;
};

const TIMEOUT_MS = 60_000;
const COUNTED_QUERY = /FROM (?:pillars|pillar_versions|former)\s+(?:INDEXED BY \w+\s+)?WHERE/gu;

/** Counts only pillars and history, by adding a condition that SQLite evaluates for every row. */
export async function openCountedSqlite(t: TestContext): Promise<CountedStore> {
  let visited = 0;
  const { prepare } = DatabaseSync.prototype;
  const instrumented = new WeakSet<DatabaseSync>();
  t.mock.method(DatabaseSync.prototype, 'prepare', function (this: DatabaseSync, sql: string) {
    if (!instrumented.has(this)) this.function('visit', () => ++visited);
    instrumented.add(this);
    return prepare.call(this, sql.replace(COUNTED_QUERY, '$& visit() AND'));
  });
  await using startup = new AsyncDisposableStack();
  const dir = startup.use(await tempDir('counted'));
  const store = startup.use(await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') }));
  const count: CountedStore['countVisitedRows'] = async (run) => {
    visited = 0;
    await run();
    return visited;
  };
  return Object.assign(startup.move(), { store, countVisitedRows: count });
}

export async function openCountedMongo(): Promise<CountedStore> {
  await using startup = new AsyncDisposableStack();
  const { url, user, password, freshDatabase } = startup.use(await startTestMongo());
  const connection = { url, user, password, database: freshDatabase(), selectTimeoutMs: TIMEOUT_MS };
  const timeouts = { writeTimeoutMs: TIMEOUT_MS, operationTimeoutMs: TIMEOUT_MS };
  const store = startup.use(await openMongoStore({ ...connection, ...timeouts }));
  const client = startup.use(new MongoClient(url, user ? { auth: { username: user, password } } : {}));
  const db = client.db(connection.database);
  const count: CountedStore['countVisitedRows'] = async (run) => {
    const profile = await db.createCollection('system.profile', { capped: true, size: 2 ** 24 });
    await db.command({ profile: 2 });
    await run();
    await db.command({ profile: 0 });
    const entries = await profile.find().toArray();
    await profile.drop();
    return entries.reduce((sum, entry) => sum + (entry.keysExamined ?? 0) + (entry.docsExamined ?? 0), 0);
  };
  return Object.assign(startup.move(), { store, countVisitedRows: count });
}

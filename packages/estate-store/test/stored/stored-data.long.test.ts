import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { openMongoStore, openSqliteReader, openSqliteStore } from '@colonnade/estate-store';
import { skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { tempDir } from '@colonnade/test-support/temp';
import { parseValue, stringifyCanonical } from '@colonnade/value';
import { BSON, type Db, type Document, MongoClient } from 'mongodb';
import { dumpEstate, seedEstate } from './seed-estate.ts';

/**
 * Commit 6d49384 wrote `estate.sqlite.gz` and `estate.mongo.json` with `seedEstate`, and produced `estate.txt` from
 * both with `dumpEstate`. Reading them today must give the same result. Today's writes must also match row for row,
 * which shows that the old commit can read them.
 */
const fixture = (name: string) => readFile(path.join(import.meta.dirname, name));
const expected = String(await fixture('estate.txt'));

test('a file from the first release reads the same as it did then, and a new file holds the same rows', async () => {
  await using dir = await tempDir('stored');
  const fixturePath = path.join(dir.path, 'kept.db');
  const freshPath = path.join(dir.path, 'fresh.db');
  await writeFile(fixturePath, gunzipSync(await fixture('estate.sqlite.gz')));
  const before = readRows(fixturePath);
  await using reader = await openSqliteReader({ path: fixturePath });
  await assert.rejects(reader.listMasters(), { code: 'unavailable', message: /older schema/u });
  {
    await using store = await openSqliteStore({ path: fixturePath });
    assert.equal(await dumpEstate(store), expected);
    assert.equal((await reader.listMasters()).length, 2);
  }
  {
    await using store = await openSqliteStore({ path: freshPath });
    await seedEstate(store);
    assert.equal(await dumpEstate(store), expected);
  }
  for (const [table, rows] of Object.entries(before))
    assert.deepEqual(readRows(freshPath)[table], rows, table);
});

/** Returns each table's rows as text, leaving out the fields that differ between runs. */
function readRows(file: string): Record<string, string[]> {
  using db = new DatabaseSync(file, { readOnly: true });
  const tables = db.prepare("SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name").all();
  return Object.fromEntries(
    tables.map(({ name }) => {
      const rows = db.prepare(`SELECT * FROM ${name}`).all();
      // Any column added since then must be empty.
      const texts = rows.map(({ incarnation: _, touched_at_ms: __, schema_version: ___, ...row }) =>
        JSON.stringify(row, (_column, value) => value ?? undefined),
      );
      return [String(name), texts.sort()];
    }),
  );
}

const skip = await skipWithoutMongo();

test('a MongoDB database from the first release reads the same, and new documents match field for field', {
  skip,
}, async () => {
  await using mongo = await startTestMongo();
  const { url, user, password } = mongo;
  const auth = user === undefined ? {} : { auth: { username: user, password: password ?? '' } };
  await using client = new MongoClient(url, auth);
  const fixtureDocuments = BSON.EJSON.parse(String(await fixture('estate.mongo.json')), {
    relaxed: false,
  }) as Documents;
  const from = mongo.freshDatabase();
  const to = mongo.freshDatabase();
  const open = (database: string) =>
    openMongoStore({ url, user, password, database, selectTimeoutMs: 30_000 });
  // Create the estate first, so that it has its indexes.
  await (await open(from))[Symbol.asyncDispose]();
  for (const [name, documents] of Object.entries(fixtureDocuments)) {
    await client.db(from).collection(name).deleteMany({});
    if (documents.length > 0) await client.db(from).collection(name).insertMany(documents);
  }
  {
    await using store = await open(from);
    assert.equal(await dumpEstate(store), expected);
  }
  {
    await using store = await open(to);
    await seedEstate(store);
    assert.equal(await dumpEstate(store), expected);
  }
  assert.deepEqual(
    await readDocuments(client.db(to), Object.keys(fixtureDocuments)),
    serializeDocuments(fixtureDocuments),
  );
});

type Documents = Record<string, Document[]>;

async function readDocuments(db: Db, names: readonly string[]): Promise<Record<string, string[]>> {
  const documentsByName: Documents = {};
  for (const name of names)
    documentsByName[name] = await db.collection(name, { promoteValues: false }).find({}).toArray();
  return serializeDocuments(documentsByName);
}

/** Serializes documents with their number types and sorted keys, leaving out the fields that differ between runs. */
function serializeDocuments(documentsByName: Documents): Record<string, string[]> {
  return Object.fromEntries(
    Object.entries(documentsByName).map(([name, documents]) => {
      const texts = documents.map(({ incarnation: _, touched_at: __, holder: ___, keys, ...document }) => {
        delete document.schema_version;
        if (typeof document._id === 'object') delete document._id;
        const fields = Object.entries({ ...document, ...(keys && { keys: keys.sort() }) });
        const text = BSON.EJSON.stringify(Object.fromEntries(fields), { relaxed: false });
        return stringifyCanonical(parseValue(text, { maxDepth: 512 }));
      });
      return [name, name === 'colonnade_writers' ? [] : texts.sort()];
    }),
  );
}

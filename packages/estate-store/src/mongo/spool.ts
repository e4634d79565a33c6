// Holds whole tables on disk. Decoding and checking them takes far longer than MongoDB keeps a snapshot.
import { open, rm } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { BSON, type ClientSession, type Document } from 'mongodb';
import { ARCHIVE_CHUNK_SIZE, ARCHIVE_TABLES, type ArchiveTable, type ReadRows } from '../copy/archive.ts';
import type { Connection } from './connection.ts';
import { getPrimaryKeyIndex, toRow } from './queries.ts';
import { getMongoCollection } from './rows.ts';

/** MongoDB also ends a batch at 16 MiB. */
const BATCH_SIZE = 20_000;

/**
 * Downloads every table without decoding it.
 * @param file a new file, which is deleted as soon as it is open
 * @throws ColonnadeError `unavailable`, also if the disk is full; other file system errors
 */
export async function spoolTables(
  { tables, use }: Pick<Connection, 'tables' | 'use'>,
  filters: { readonly [T in ArchiveTable]?: Document },
  queryOptions: { session: ClientSession },
  file: string,
): Promise<AsyncDisposable & { readRows: ReadRows }> {
  await using stack = new AsyncDisposableStack();
  const spool = stack.use(await open(file, 'wx+', 0o600));
  await rm(file);
  const chunks: { table: ArchiveTable; position: number; lengths: number[] }[] = [];
  let position = 0;
  for (const table of ARCHIVE_TABLES) {
    const key = getPrimaryKeyIndex(table);
    const options = { ...queryOptions, raw: true, batchSize: BATCH_SIZE, hint: key, sort: key };
    await using cursor = getMongoCollection(tables, table).find<Buffer>(filters[table] ?? {}, options);
    while (await use(() => cursor.hasNext())) {
      const documents = cursor.readBufferedDocuments(ARCHIVE_CHUNK_SIZE);
      const bytes = Buffer.concat(documents);
      await spool.appendFile(bytes).catch((error) => rethrowWriteError(error, file));
      chunks.push({ table, position, lengths: documents.map(({ length }) => length) });
      position += bytes.length;
    }
  }
  const resources = stack.move();
  return {
    async *readRows(table) {
      const { bsonOptions } = getMongoCollection(tables, table);
      for (const { position, lengths } of chunks.filter((chunk) => chunk.table === table)) {
        const buffers = lengths.map((length) => Buffer.alloc(length));
        await spool.readv(buffers, position);
        yield buffers.map((bytes) => toRow(table, BSON.deserialize(bytes, bsonOptions)));
      }
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

/** The file is already deleted, so nobody could see afterward what filled the disk. */
function rethrowWriteError(cause: NodeJS.ErrnoException, file: string): never {
  if (cause.code !== 'ENOSPC' && cause.code !== 'EDQUOT') throw cause;
  throw new ColonnadeError(
    'unavailable',
    `not enough space in ${path.dirname(file)} to download the estate from MongoDB. A backup briefly needs about twice the size of the estate there: free some space, or use another disk`,
    { cause },
  );
}

import { ColonnadeError } from '@colonnade/contracts';
import { type Collection, Long } from 'mongodb';
import type { Connection } from '../connection.ts';
import type { MongoOptions } from '../options.ts';
import { INDEX } from '../schema.ts';
import { COLLECTION_NAME_BY_TABLE } from '../table-names.ts';
import { type ForeignDocument, SALT_BOX_FIELDS, type SourceFieldNames } from './fields.ts';
import type { ValidateDocumentOptions } from './validate-document.ts';

export type AdoptOptions = MongoOptions & {
  /** The collection to adopt, on the same server. Defaults to `pillars` in the estate's database. */
  source?: { database?: string; collection?: string };
  /** The field names that differ from Salt.Box's. */
  fields?: Partial<SourceFieldNames>;
  /** The adopting user, recorded as the author of documents that name none. */
  by: string;
};

/** The number of documents that are checked together and adopted in one transaction. */
const CHUNK_SIZE = 100;

export type AdoptionSource = ValidateDocumentOptions & {
  /** The names of the estate's database, the source database and the source collection. */
  names: readonly string[];
  /** @throws ColonnadeError `misconfigured` when there is no such collection */
  check(): Promise<void>;
  /** Yields chunks in `_id` order. They include already adopted documents, which `isAdopted` identifies. */
  read(): AsyncIterable<readonly ForeignDocument[]>;
  isAdopted(document: ForeignDocument): boolean;
};

/** @throws ColonnadeError `misconfigured` if custom field names are given for the estate's own collection */
export function openAdoptionSource(
  connection: Connection,
  options: AdoptOptions,
  atMs: number,
): AdoptionSource {
  const { database = options.database, collection = COLLECTION_NAME_BY_TABLE.pillars } = options.source ?? {};
  const inPlace = database === options.database && collection === COLLECTION_NAME_BY_TABLE.pillars;
  const fields = { ...SALT_BOX_FIELDS, ...options.fields };
  const isRenamed = Object.entries(fields).some(
    ([ourName, theirName]) => ourName !== 'pid' && ourName !== theirName,
  );
  if (inPlace && isRenamed) {
    const message =
      'a collection with other field names cannot be adopted in place: adopt it into another database';
    throw new ColonnadeError('misconfigured', message);
  }
  const sourceCollection = connection.client
    .db(database)
    .collection(collection, { promoteValues: false }) as unknown as Collection<ForeignDocument>;
  return {
    fields,
    inPlace,
    by: options.by,
    atMs,
    names: [options.database, database, collection],
    async check() {
      const source = connection.client.db(database);
      if (await source.listCollections({ name: collection }, { nameOnly: true }).hasNext()) return;
      const message = 'there is no such collection to adopt: check its name and the name of its database';
      throw new ColonnadeError('misconfigured', message);
    },
    isAdopted: (document) => inPlace && document.tick instanceof Long && typeof document.pid === 'string',
    async *read() {
      const cursor = sourceCollection.find({}, { hint: INDEX.id, sort: { _id: 1 }, batchSize: CHUNK_SIZE });
      await using _closed = { [Symbol.asyncDispose]: () => cursor.close() };
      while (await cursor.hasNext()) yield cursor.readBufferedDocuments(CHUNK_SIZE) as ForeignDocument[];
    },
  };
}

// Decides which secrets a service's token decrypts. pillar-api also checks the service's memberships and the collection
// tree, but its credential and an overheard token must not be enough to decrypt any other collection.
import { hash } from 'node:crypto';
import {
  ColonnadeError,
  type DecryptContext,
  parseEnv,
  type ReadingKey,
  serviceEnv,
  type Teams,
  zReadingKey,
} from '@colonnade/contracts';
import type { KmsStateStore } from '@colonnade/keyring';
import { z } from 'zod';
import { canRevealWith } from '../grants.ts';

const KEYS_GROUP = 'service-keys';
const KEY_FORMAT = 'colonnade-service-key/1';
const zKeyEntry = z.strictObject({ format: z.literal(KEY_FORMAT), key: zReadingKey });

/** Each collection of a service has its own entry, so that processes never overwrite each other's. */
const COLLECTIONS_GROUP = 'service-collections';
const COLLECTION_FORMAT = 'colonnade-service-collection/1';
const zCollectionEntry = z.strictObject({
  format: z.literal(COLLECTION_FORMAT),
  service: z.string(),
  collection: z.string(),
});

const MAX_CACHED_KEYS = 50_000;

type ContextFilter = (context: DecryptContext) => boolean;

export type ServiceReaderRegistry = {
  /** Stores nothing if the creator can reveal nothing. */
  addKey(key: ReadingKey): Promise<void>;
  /** Leaves out the enrollments that handle only events. */
  findKeys(sids: readonly string[]): Promise<ReadingKey[]>;
  removeKey(sid: string): Promise<void>;
  addCollections(service: string, collections: readonly string[]): Promise<void>;
  /**
   * Returns a filter for these contexts, which accepts those that the enrollment may decrypt.
   * @throws ColonnadeError `forbidden` if it handles only events
   */
  createFilter(
    service: string,
    sid: string | undefined,
    contexts: readonly DecryptContext[],
  ): Promise<ContextFilter>;
};

/** The ID becomes part of a file name. */
const isEnrollmentId = (sid: string) => /^[\w-]+$/u.test(sid);
const getKeyPath = (sid: string) => `${KEYS_GROUP}/${sid}.json`;
const getCollectionPath = (service: string, collection: string) =>
  `${COLLECTIONS_GROUP}/${service}.${hash('sha256', collection).slice(0, 32)}.json`;

export function openServiceReaderRegistry(state: KmsStateStore, teams: Teams = {}): ServiceReaderRegistry {
  state.open(KEYS_GROUP);
  state.open(COLLECTIONS_GROUP);
  const findKeys = async (sids: readonly string[]) => {
    await state.refresh();
    const keys: ReadingKey[] = [];
    for (const sid of sids.filter(isEnrollmentId)) {
      const entry = await state.read(getKeyPath(sid), zKeyEntry);
      if (entry !== undefined) keys.push(entry.key);
    }
    return keys;
  };
  /** An entry never changes, and the caller has already checked that the enrollment isn't revoked. */
  const usedKeys = new Map<string, ReadingKey>();
  const findUsedKey = async (sid: string) => {
    const key = usedKeys.get(sid) ?? (await findKeys([sid]))[0];
    if (usedKeys.size >= MAX_CACHED_KEYS) usedKeys.clear();
    if (key !== undefined) usedKeys.set(sid, key);
    return key;
  };
  /** Only a miss needs the latest state, because entries are never removed. */
  const hasCollection = async (service: string, collection: string) => {
    const name = getCollectionPath(service, collection);
    return (await state.has(name)) || (await state.refresh().then(() => state.has(name)));
  };
  return {
    findKeys,
    async addKey(key) {
      const { everywhere, scopes, team_roles } = key.rights;
      if (everywhere || scopes.length + team_roles.length > 0)
        await state.create(getKeyPath(key.sid), zKeyEntry, { format: KEY_FORMAT, key });
    },
    async removeKey(sid) {
      if (isEnrollmentId(sid)) await state.remove(getKeyPath(sid));
    },
    async addCollections(service, collections) {
      // A stream stores concurrent entries with a single write.
      await Promise.all(
        collections.map((collection) =>
          state.create(getCollectionPath(service, collection), zCollectionEntry, {
            format: COLLECTION_FORMAT,
            service,
            collection,
          }),
        ),
      );
    },
    async createFilter(service, sid, contexts) {
      const key = await findUsedKey(sid ?? '');
      if (key?.service !== service) throw new ColonnadeError('forbidden', 'this key handles only events');
      const given = new Set<string | undefined>();
      for (const collection of new Set(contexts.map(findCollection)))
        if (collection !== undefined && (await hasCollection(service, collection))) given.add(collection);
      const canReveal = canRevealWith(key.rights, teams);
      return (context) =>
        (isOwnScope(service, context) || given.has(findCollection(context))) && canReveal(context);
    },
  };
}

function findCollection({ tgt_type, tgt_id, pillarenv }: DecryptContext): string | undefined {
  const env = parseEnv(pillarenv);
  const isCollection = tgt_type === 'collection' && env.kind === 'collection';
  return isCollection && env.collectionId === tgt_id ? tgt_id : undefined;
}

function isOwnScope(service: string, { tgt_type, tgt_id, pillarenv }: DecryptContext): boolean {
  return tgt_type === 'minion' && tgt_id === service && pillarenv === serviceEnv(service);
}

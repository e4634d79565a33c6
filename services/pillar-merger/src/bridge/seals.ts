import { type BridgeKeyUse, ColonnadeError, derivePublicBridgeKey } from '@colonnade/contracts';
import {
  type BridgeKeyPair,
  bridgeKeyId,
  isSealed,
  openRequest,
  readSealedHeader,
  type SealKeys,
  sealReply,
  setUpRecipient,
} from '@colonnade/contracts/bridge-seal';
import { readPrivateText } from '@colonnade/service-kit';
import { LRUCache } from 'lru-cache';

/** A request's JSON. If the request was sealed, `seal` encrypts its reply. */
export type OpenedRequest = { json: Buffer; seal?: (reply: string) => Buffer };

/**
 * Decrypts a sealed request, or passes a plain one through.
 * @param master the owner of the stream that the request came from
 * @throws ColonnadeError `bad_request`, or `forbidden` for a plain request when sealing is required
 */
export type SealOpener = (master: string, request: Buffer) => Promise<OpenedRequest>;

type SealOptions = {
  /** The current key comes first. */
  keys: readonly BridgeKeyPair[];
  requireSealed: boolean;
  onPlain(master: string): void;
  /** Called for every request with an old or unknown key, but only once per context for the current key. */
  onKey?(use: BridgeKeyUse): void;
};

type SealContext = SealKeys & { isOld: boolean };

/** Each Salt worker creates one context an hour. Evicting one only costs another key agreement. */
const MAX_CONTEXTS = 10_000;

/** @throws ColonnadeError `misconfigured` */
export function readBridgeKeys(files: readonly string[]): BridgeKeyPair[] {
  return files.map((file) => {
    const privateKey = readPrivateText(file, 'BRIDGE_KEY_FILES').trim();
    return { privateKey, publicKey: derivePublicBridgeKey(privateKey, file) };
  });
}

export function createSealOpener({ keys, requireSealed, onPlain, onKey }: SealOptions): SealOpener {
  const pairs = new Map(keys.map((pair) => [bridgeKeyId(pair.publicKey), pair]));
  const [currentId] = pairs.keys();
  const contexts = new LRUCache<string, SealContext>({ max: MAX_CONTEXTS });

  const deriveContext = async (master: string, keyId: string, request: Buffer): Promise<SealContext> => {
    const pair = pairs.get(keyId);
    if (pair === undefined) {
      onKey?.({ master, key_id: keyId, state: 'unknown' });
      throw new ColonnadeError(
        'bad_request',
        "this merger does not have the key that the request was sealed for: compare the master's bridge_key with BRIDGE_KEY_FILES",
      );
    }
    const sealKeys = await setUpRecipient(pair, master, request).catch((cause) =>
      Promise.reject(createDecryptionError(cause)),
    );
    return { ...sealKeys, isOld: keyId !== currentId };
  };

  return async (master, request) => {
    if (!isSealed(request)) {
      onPlain(master);
      if (!requireSealed) return { json: request };
      throw new ColonnadeError(
        'forbidden',
        'only sealed requests are answered: set bridge_key on the master',
      );
    }
    const header = readSealedHeader(request);
    if (header === undefined) throw createDecryptionError();
    const cacheKey = header.context + master;
    const cachedContext = contexts.get(cacheKey);
    const context = cachedContext ?? (await deriveContext(master, header.keyId, request));
    const json = openRequest(context, request);
    if (json === undefined) throw createDecryptionError();
    // Cache the keys only after decryption succeeds, so that damaged requests cannot fill the cache.
    if (cachedContext === undefined) contexts.set(cacheKey, context);
    if (cachedContext === undefined || context.isOld)
      onKey?.({ master, key_id: header.keyId, state: context.isOld ? 'old' : 'current' });
    return { json, seal: (reply) => sealReply(context, request, reply) };
  };
}

function createDecryptionError(cause?: unknown): ColonnadeError {
  const message =
    'the sealed request cannot be decrypted: it was altered in transit, or belongs to another master';
  return new ColonnadeError('bad_request', message, { cause });
}

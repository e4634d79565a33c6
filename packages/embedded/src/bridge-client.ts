import {
  BRIDGE_FN_REQUEST,
  type BridgeReply,
  bridgeReplyKey,
  bridgeRequestKey,
  COMPARE_PILLAR_EVENT,
  ColonnadeError,
  decodeBridgeReply,
  encodeBridgeRequest,
  GET_PILLAR_EVENT,
  LIMITS,
} from '@colonnade/contracts';
import { openReply, type SenderSeal, sealRequest, setUpSender } from '@colonnade/contracts/bridge-seal';
import { Redis, type RedisOptions } from 'ioredis';
import { createRedisReplyReader, type RedisReplyReader } from './reply-reader.ts';

export type BridgeClientOptions = {
  host: string;
  port: number;
  username: string;
  password: string;
  master: string;
  token: string;
  /** The mergers' public key. When it is set, `requestPillar` encrypts its requests and accepts only encrypted replies. */
  bridgeKey?: string | undefined;
  tls?: RedisOptions['tls'];
  /** Finds Redis through these Sentinels instead of `host` and `port`. */
  sentinelOptions?: Pick<RedisOptions, 'sentinels' | 'name' | 'sentinelPassword'>;
  /**
   * Reads all replies over one connection, which suits a long-lived client with many concurrent requests. Salt's
   * workers use one connection each.
   */
  sharedReader?: boolean;
  /** Replaces the default strict parser, which preserves every number exactly. */
  readReply?: (text: string) => BridgeReply;
};

export type RequestPillar = (request: {
  minionId: string;
  pillarenv: string;
  /** The request's lifetime, which Redis counts from the moment the request is added. */
  ttlMs?: number;
  /** Set to `false` to get the pillar without registering the minion. */
  register?: boolean;
  /** Says that no minion is waiting for the reply. */
  isProbe?: boolean;
  /** Looks this secret up instead. */
  secret?: string;
  /** The environment of the file that looks it up. */
  saltenv?: string;
  /** Further secrets for the same reply. */
  expectedSecrets?: { name: string; env?: string }[];
}) => Promise<BridgeReply>;

/** Acts as a Salt master on the bridge, for tests and demos. It uses the same Redis function, stream and reply key. */
export type BridgeClient = AsyncDisposable & {
  /**
   * @throws ColonnadeError `unavailable` (no merger, no reply in time, or a reply that cannot be decrypted),
   * `overloaded`, `redis_unavailable`
   */
  requestPillar: RequestPillar;
  /** Adds a payload unchanged and returns the entry's ID, so that tests can send what a broken master would. */
  sendRaw(payload: string | Buffer): Promise<string>;
  /** Waits for the unencrypted reply to an entry. Returns undefined if none arrives in time. */
  receive(entryId: string, waitMs: number): Promise<BridgeReply | undefined>;
};

/** Defaults to the maximum lifetime, because this client runs on hosts that are busy with startup or tests. */
const DEFAULT_TTL_MS = LIMITS.bridgeTtlMaxMs;

export function connectBridge(options: BridgeClientOptions): BridgeClient {
  const { host, port, username, password, master, token, bridgeKey, tls } = options;
  const { sharedReader = false, readReply = decodeBridgeReply } = options;
  const open = (enableAutoPipelining = false) =>
    new Redis({
      host,
      port,
      username,
      password,
      maxRetriesPerRequest: 1,
      enableReadyCheck: false,
      lazyConnect: true,
      enableAutoPipelining,
      ...options.sentinelOptions,
      ...(tls === undefined ? {} : { tls }),
    });
  const commands = ignoreErrorEvents(open(sharedReader));
  const reader = sharedReader
    ? createRedisReplyReader(() => ignoreErrorEvents(open()))
    : createPooledReader(() => ignoreErrorEvents(open()));

  const sendRaw = async (payload: string | Buffer) => {
    const id = await commands
      .fcall(BRIDGE_FN_REQUEST, 1, bridgeRequestKey(master), LIMITS.bridgeQueueLength, payload)
      .catch((error: unknown) => Promise.reject(fromRedisError(error)));
    return String(id);
  };
  const pop = (entryId: string, waitMs: number) =>
    reader
      .receive(bridgeReplyKey(master, entryId), Math.max(waitMs, 1))
      .catch((error: unknown) => Promise.reject(fromRedisError(error)));
  let sealPromise: Promise<SenderSeal> | undefined;
  return {
    sendRaw,
    async receive(entryId, waitMs) {
      const reply = await pop(entryId, waitMs);
      return reply && readReply(reply.toString());
    },
    async requestPillar({ minionId, pillarenv, ttlMs = DEFAULT_TTL_MS, register, isProbe, ...lookup }) {
      const { secret, saltenv, expectedSecrets } = lookup;
      if (bridgeKey !== undefined) sealPromise ??= setUpSender(bridgeKey, master);
      const seal = sealPromise && (await sealPromise);
      const text = encodeBridgeRequest({
        v: 1,
        event: isProbe ? COMPARE_PILLAR_EVENT : GET_PILLAR_EVENT,
        master,
        minion_id: minionId,
        pillarenv,
        token,
        ttl_ms: ttlMs,
        ...(register === undefined ? {} : { register }),
        ...(secret === undefined ? {} : { secret }),
        ...(saltenv === undefined ? {} : { saltenv }),
        ...(expectedSecrets === undefined ? {} : { expected_secrets: expectedSecrets }),
        ...(seal === undefined ? {} : { sent_at_ms: Date.now() }),
      });
      const sealed = seal && sealRequest(seal, text);
      const id = await sendRaw(sealed ?? text);
      const popped = await pop(id, ttlMs);
      if (popped === undefined) throw new ColonnadeError('unavailable', `no reply within ${ttlMs} ms`);
      const json = seal && sealed ? openReply(seal, sealed, popped) : popped;
      if (json === undefined)
        throw new ColonnadeError('unavailable', 'the reply is not sealed for the request');
      const reply = readReply(json.toString());
      if (reply.id !== id) throw new ColonnadeError('internal', 'received the reply to a different request');
      return reply;
    },
    async [Symbol.asyncDispose]() {
      commands.disconnect();
      reader.close();
    },
  };
}

/** Uses one connection per pending reply, as Salt's workers do, because BLPOP blocks its connection. */
function createPooledReader(open: () => Redis): RedisReplyReader {
  const idle: Redis[] = [];
  const connections = new Set<Redis>();
  return {
    async receive(key, waitMs) {
      const redis = idle.pop() ?? open();
      connections.add(redis);
      const popped = await redis.blpopBuffer(key, waitMs / 1000).finally(() => idle.push(redis));
      return popped?.[1];
    },
    close() {
      for (const redis of connections) redis.disconnect();
    },
  };
}

/** Ignores error events, because connection errors reach the caller through the command that fails. */
function ignoreErrorEvents(redis: Redis): Redis {
  redis.on('error', () => {});
  return redis;
}

function fromRedisError(error: unknown): ColonnadeError {
  const message = error instanceof Error ? error.message : '';
  if (message.startsWith('OVERLOADED')) return new ColonnadeError('overloaded', 'the request stream is full');
  if (message.startsWith('NO_MERGER') || /function not found/iu.test(message)) {
    return new ColonnadeError('unavailable', 'no merger is running', { cause: error });
  }
  return new ColonnadeError('redis_unavailable', 'could not send the request to Redis', { cause: error });
}

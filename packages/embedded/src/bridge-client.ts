import {
  BRIDGE_EVENT,
  BRIDGE_FN_REQUEST,
  type BridgeReply,
  bridgeReplyKey,
  bridgeRequestKey,
  ColonnadeError,
  LIMITS,
  readBridgeReply,
  writeBridgeRequest,
} from '@colonnade/contracts';
import { openReply, type SenderSeal, sealRequest, setUpSender } from '@colonnade/contracts/bridge-seal';
import { Redis, type RedisOptions } from 'ioredis';
import { createReplyReader, type ReplyReader } from './reply-reader.ts';

export type BridgeClientOptions = {
  host: string;
  port: number;
  username: string;
  password: string;
  master: string;
  token: string;
  /** The mergers' public key. With it, `ask` seals its requests, and takes only sealed replies. */
  bridgeKey?: string | undefined;
  tls?: RedisOptions['tls'];
  /** Sentinels that name the Redis; they replace `host` and `port`. */
  through?: Pick<RedisOptions, 'sentinels' | 'name' | 'sentinelPassword'>;
  /** All replies over one connection, for a client that lives long and asks much at once; Salt's workers have one each. */
  sharedReader?: boolean;
  /** Instead of the strict parser, which keeps every number exactly. */
  readReply?: (text: string) => BridgeReply;
};

export type AskBridge = (question: {
  minionId: string;
  pillarenv: string;
  /** Milliseconds, counted by Redis from the moment the request is added. */
  ttlMs?: number;
  /** `false`: the minion is not registered. */
  register?: boolean;
}) => Promise<BridgeReply>;

/** A Salt master's side of the bridge, for tests and demonstrations: the same function, stream and reply key. */
export type BridgeClient = AsyncDisposable & {
  /** @throws ColonnadeError `unavailable` (no merger, no reply in time, a reply that does not open), `overloaded`, `redis_unavailable` */
  ask: AskBridge;
  /** Adds a payload as it is and returns the entry's id: for trying what a broken master would send. */
  sendRaw(payload: string | Buffer): Promise<string>;
  /** Waits for the plain reply of an entry; undefined when none came. */
  receive(entryId: string, waitMs: number): Promise<BridgeReply | undefined>;
};

/** This client asks on hosts that are busy with starting or testing everything else. */
const DEFAULT_TTL_MS = LIMITS.bridgeTtlMaxMs;

export function connectBridge(options: BridgeClientOptions): BridgeClient {
  const { host, port, username, password, master, token, bridgeKey, tls } = options;
  const { sharedReader = false, readReply = readBridgeReply } = options;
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
      ...options.through,
      ...(tls === undefined ? {} : { tls }),
    });
  const commands = quiet(open(sharedReader));
  const reader = sharedReader ? createReplyReader(() => quiet(open())) : createReaders(() => quiet(open()));

  const sendRaw = async (payload: string | Buffer) => {
    const id = await commands
      .fcall(BRIDGE_FN_REQUEST, 1, bridgeRequestKey(master), LIMITS.bridgeQueueLength, payload)
      .catch((thrown: unknown) => Promise.reject(fromRedisError(thrown)));
    return String(id);
  };
  const pop = (entryId: string, waitMs: number) =>
    reader
      .receive(bridgeReplyKey(master, entryId), Math.max(waitMs, 1))
      .catch((thrown: unknown) => Promise.reject(fromRedisError(thrown)));
  let sealing: Promise<SenderSeal> | undefined;
  return {
    sendRaw,
    async receive(entryId, waitMs) {
      const reply = await pop(entryId, waitMs);
      return reply && readReply(reply.toString());
    },
    async ask({ minionId, pillarenv, ttlMs = DEFAULT_TTL_MS, register }) {
      if (bridgeKey !== undefined) sealing ??= setUpSender(bridgeKey, master);
      const seal = sealing && (await sealing);
      const text = writeBridgeRequest({
        v: 1,
        event: BRIDGE_EVENT,
        master,
        minion_id: minionId,
        pillarenv,
        token,
        ttl_ms: ttlMs,
        ...(register === undefined ? {} : { register }),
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
      if (reply.id !== id) throw new ColonnadeError('internal', 'a reply to another request');
      return reply;
    },
    async [Symbol.asyncDispose]() {
      commands.disconnect();
      reader.close();
    },
  };
}

/** One connection for each awaited reply, as Salt's workers have, since BLPOP blocks its connection. */
function createReaders(open: () => Redis): ReplyReader {
  const idle: Redis[] = [];
  const all = new Set<Redis>();
  return {
    async receive(key, waitMs) {
      const redis = idle.pop() ?? open();
      all.add(redis);
      const popped = await redis.blpopBuffer(key, waitMs / 1000).finally(() => idle.push(redis));
      return popped?.[1];
    },
    close() {
      for (const redis of all) redis.disconnect();
    },
  };
}

/** Connection faults reach the caller through the command that fails. */
function quiet(redis: Redis): Redis {
  redis.on('error', () => {});
  return redis;
}

function fromRedisError(thrown: unknown): ColonnadeError {
  const message = thrown instanceof Error ? thrown.message : '';
  if (message.startsWith('OVERLOADED')) return new ColonnadeError('overloaded', 'the request stream is full');
  if (message.startsWith('NO_MERGER') || /function not found/iu.test(message)) {
    return new ColonnadeError('unavailable', 'no live merger', { cause: thrown });
  }
  return new ColonnadeError('redis_unavailable', 'Redis does not take the request', { cause: thrown });
}

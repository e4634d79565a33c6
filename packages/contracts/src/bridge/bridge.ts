import { createHash } from 'node:crypto';
import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { LIMITS } from '../limits.ts';
import { zMasterId, zMinionId, zPillarName } from '../names.ts';
import { LOOKUP_PILLAR_PREFIX } from '../pillars/lookup-names.ts';
import { zPillarenvRequest } from '../pillars/merger.ts';

/** Keys, functions, messages and ACL rules of the Redis bridge between Salt masters and pillar-merger. */
export const GET_PILLAR_EVENT = 'master_get_pillar_data';
/** Asks for a pillar that the minion won't receive, so the request leaves its state alone. */
export const COMPARE_PILLAR_EVENT = 'master_compare_pillar_data';
export const BRIDGE_CONSUMER_GROUP = 'mergers';
export const BRIDGE_ALIVE_KEY = 'colonnade:bridge:alive';
/** Holds the name of a merger that has recently passed its checks. */
export const BRIDGE_HEALTHY_KEY = 'colonnade:bridge:fit';
/** A hash in which mergers note that they hold reports of use that pillar-api has yet to store. */
export const BRIDGE_UNREPORTED_KEY = 'colonnade:bridge:unreported';
export const BRIDGE_MASTERS_KEY = 'colonnade:bridge:masters';
export const BRIDGE_FN_REQUEST = 'colonnade_bridge_request';
export const BRIDGE_FN_GUARD = 'colonnade_bridge_guard';
/** The only field of a stream entry. */
export const BRIDGE_PAYLOAD_FIELD = 'data';

export function bridgeRequestKey(master: string): string {
  return `colonnade:bridge:req:${master}`;
}

/** The reply key is derived from the stream entry's ID, so a request cannot choose it. */
export function bridgeReplyKey(master: string, entryId: string): string {
  return `colonnade:bridge:rep:${master}:${entryId}`;
}

/** The stream that lists the minions whose pillars a master should refresh. The master can only read it. */
export function bridgeRefreshKey(master: string): string {
  return `colonnade:bridge:refresh:${master}`;
}

export const zBridgeRefresh = z.strictObject({
  v: int({ min: 1, max: 1 }),
  /** The name of the generation that changed the minions' policies. */
  generation: z.string(),
  minions: z.array(zMinionId).min(1).max(LIMITS.refreshMinions),
});

const zLookupName = z
  .string()
  .min(1)
  .refine(
    (name) => zPillarName.safeParse(LOOKUP_PILLAR_PREFIX + name).success,
    'is too long, or contains a control character',
  );

/** A minion can invent an environment, so this allows more than a master can list. */
const zSaltenv = zPillarName;

/** A master's request: the fields of Salt.Box's BridgePillarDataRequest, plus our own. */
export const zBridgeRequest = z.strictObject({
  v: int({ min: 1, max: 1 }),
  event: z.enum([GET_PILLAR_EVENT, COMPARE_PILLAR_EVENT]),
  master: zMasterId,
  minion_id: zMinionId,
  pillarenv: zPillarenvRequest,
  /** The digest from `POST /inventories`. Unless the stored inventory matches, the reply is `stale_inventory`. */
  inventory: z.string().min(1).max(64).optional(),
  /**
   * `RequestGrains` as JSON, which is parsed only if a pillar depends on grains. If they give other values than the
   * stored inventory does, the reply is `stale_inventory`.
   */
  grains: z.string().min(1).max(LIMITS.bridgeRequestBytes).optional(),
  /** Looks a secret up. The reply's pillar then has the key `colonnade_secret/NAME`, and no ordinary pillars. */
  secret: zLookupName.optional(),
  /** The environment of the file that looks up `secret` or `probe_secrets`. */
  saltenv: zSaltenv.optional(),
  /** Further lookups to answer along with `secret`, each under its index in this list. Those that fail are left out. */
  expected_secrets: z
    .array(z.strictObject({ name: zLookupName, env: zSaltenv.optional() }))
    .max(LIMITS.bridgeSecrets)
    .optional(),
  /** Tests whether these secrets could be looked up. The reply's pillar is then empty. */
  probe_secrets: z.array(zLookupName).min(1).max(LIMITS.bridgeSecrets).optional(),
  /** If false, an unknown minion gets the same reply as a new one but is not registered. */
  register: z.boolean().optional(),
  /** If true, the reply is `forbidden` if the minion, once registered, would have to wait for hooks. */
  require_accepted: z.boolean().optional(),
  /** The master's Unix time in milliseconds. Required in sealed requests. */
  sent_at_ms: int({ min: 0 }).optional(),
  token: z.string().min(1).max(8192),
  /** The timeout, measured from the timestamp in the stream entry's ID. */
  ttl_ms: int({ min: LIMITS.bridgeTtlMinMs }),
  traceparent: z.string().max(64).optional(),
});
export type BridgeRequest = z.infer<typeof zBridgeRequest>;

export const BRIDGE_ERROR_CODES = [
  'bad_request',
  'unauthorized',
  'forbidden',
  'unknown_master',
  'unknown_minion',
  'overloaded',
  'expired',
  'too_large',
  'unavailable',
  'kms_unavailable',
  'kms_refused',
  'internal',
  'stale_inventory',
  'unknown_secret',
] as const;
export type BridgeErrorCode = (typeof BRIDGE_ERROR_CODES)[number];

/**
 * The path at which Salt finds a minion's collections. Effects use it as a path, and a minion's policies as a key, so
 * that a change of membership counts as a change of the pillar.
 */
export const COLLECTIONS_PILLAR_PATH = 'colonnade:collections';

/** The minion's collections and their ancestors, sorted. */
const zCollections = z.array(z.string()).optional();

export const zBridgeReply = z.union([
  z.strictObject({
    v: int({ min: 1, max: 1 }),
    id: z.string(),
    ok: z.literal(true),
    pillar: zValue,
    clock: int(),
    collections: zCollections,
  }),
  z.strictObject({
    v: int({ min: 1, max: 1 }),
    id: z.string(),
    ok: z.literal(false),
    error: z.strictObject({ code: z.enum(BRIDGE_ERROR_CODES), message: z.string().max(512) }),
    /**
     * Carries a pillar that has numeric keys, bytes or large integers. The values listed in `names` are outlines that
     * use markers for these types. A module that understands the markers ignores `error`.
     */
    marked: z
      .strictObject({ clock: int(), collections: zCollections, names: z.array(z.string()), pillar: zValue })
      .optional(),
  }),
]);
export type BridgeReply = z.infer<typeof zBridgeReply>;

export function masterRedisUser(master: string): string {
  return `master-${master}`;
}

/**
 * Returns the rules for a master's Redis user, for `ACL SETUSER` or an aclfile. The user can only add to its own stream
 * through the bridge's function, pop its own replies and read its refresh stream. Without EVAL, it cannot run its own
 * Lua.
 * @param password appears in the rules only as a hash
 */
export function buildMasterAclRules(master: string, password: string): readonly string[] {
  const requestKey = bridgeRequestKey(master);
  return [
    'reset',
    'on',
    `#${createHash('sha256').update(password).digest('hex')}`,
    'resetchannels',
    '-@all',
    ...['fcall', 'xadd', 'xlen', 'exists', 'time', 'ping', 'hello', 'auth'].map((command) => `+${command}`),
    '+client|setname',
    `~${requestKey}`,
    `%R~${BRIDGE_ALIVE_KEY}`,
    // A separate selector, because XADD on its reply keys would let a master create streams that never expire.
    `(+blpop +lpop ~${bridgeReplyKey(master, '*')})`,
    `(+xread +xrevrange %R~${bridgeRefreshKey(master)})`,
  ];
}

export function buildMergerAclRules(password: string): readonly string[] {
  const commands = [
    'fcall',
    'function',
    'xreadgroup',
    'xautoclaim',
    'xclaim',
    'xpending',
    'xack',
    'xdel',
    'xlen',
    'xrange',
    'xadd',
    'xtrim',
    'type',
    'memory|usage',
    'xgroup',
    'xinfo',
    'set',
    'get',
    'del',
    'exists',
    'rpush',
    'pexpire',
    'time',
    'hset',
    'hdel',
    'hgetall',
    'hkeys',
    'hello',
    'auth',
    'ping',
    'info',
    'config|get',
    'client|setname',
    'client|id',
    'client|unblock',
    'client|no-evict',
    // For `health`. Redis cannot allow this without also allowing ACL LOG RESET.
    'acl|log',
  ];
  return [
    'reset',
    'on',
    `#${createHash('sha256').update(password).digest('hex')}`,
    'resetchannels',
    '-@all',
    ...commands.map((command) => `+${command}`),
    '~colonnade:bridge:*',
  ];
}

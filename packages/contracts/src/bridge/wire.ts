import { canonicalText, type Value } from '@colonnade/value';
import { decodeTree, parseMessage } from '../bus/codec.ts';
import { hasKeys, isText } from '../bus/fast-checks.ts';
import { LIMITS } from '../limits.ts';
import { zMasterId, zMinionId } from '../names.ts';
import { zPillarenvRequest } from '../pillars/merger.ts';
import {
  BRIDGE_EVENT,
  type BridgeReply,
  type BridgeRequest,
  zBridgeReply,
  zBridgeRequest,
} from './bridge.ts';

/**
 * A handwritten codec for bridge messages, which are handled thousands of times a second. Its output is identical to
 * the schema's, and any message that fails the fast checks falls back to the schema.
 */

const REQUEST_KEYS = 7;
const REPLY_KEYS = 6;

/** Serializes a request as canonical JSON. */
export function writeBridgeRequest(request: BridgeRequest): string {
  const { event, master, minion_id, pillarenv, register, sent_at_ms, token, traceparent, ttl_ms, v } =
    request;
  const digest = request.inventory === undefined ? '' : `"inventory":${canonicalText(request.inventory)},`;
  const isToRegister = register === undefined ? '' : `"register":${register},`;
  const sentAt = sent_at_ms === undefined ? '' : `"sent_at_ms":${sent_at_ms},`;
  const trace = traceparent === undefined ? '' : `"traceparent":${canonicalText(traceparent)},`;
  return (
    `{"event":"${event}",${digest}"master":${canonicalText(master)},"minion_id":${canonicalText(minion_id)},` +
    `"pillarenv":${canonicalText(pillarenv)},${isToRegister}${sentAt}"token":${canonicalText(token)},${trace}"ttl_ms":${ttl_ms},"v":${v}}`
  );
}

/** @throws ColonnadeError `bad_request` with the first invalid field, or the position of the JSON syntax error */
export function readBridgeRequest(bytes: Uint8Array): BridgeRequest {
  const tree = parseMessage(bytes);
  return plainRequest(tree) ?? decodeTree(zBridgeRequest, tree);
}

function plainRequest(tree: Value): BridgeRequest | undefined {
  if (typeof tree !== 'object' || tree === null) return undefined;
  const isTraced = 'traceparent' in tree;
  const saysRegister = 'register' in tree;
  const isDated = 'sent_at_ms' in tree;
  const hasDigest = 'inventory' in tree;
  const optional = Number(isTraced) + Number(saysRegister) + Number(isDated) + Number(hasDigest);
  if (!hasKeys(tree, REQUEST_KEYS + optional)) return undefined;
  const { event, master, minion_id, pillarenv, register, sent_at_ms, token, traceparent, ttl_ms, v } = tree;
  const isPlain =
    v === 1n &&
    event === BRIDGE_EVENT &&
    isIntFrom(ttl_ms, LIMITS.bridgeTtlMinMs) &&
    (!isDated || isIntFrom(sent_at_ms, 0)) &&
    isText(token, 1, 8192) &&
    (!isTraced || isText(traceparent, 0, 64)) &&
    (!hasDigest || isText(tree.inventory, 1, 64)) &&
    (!saysRegister || typeof register === 'boolean') &&
    zMasterId.safeParse(master).success &&
    zMinionId.safeParse(minion_id).success &&
    zPillarenvRequest.safeParse(pillarenv).success;
  if (!isPlain) return undefined;
  const request = { ...(tree as object), v: 1, ttl_ms: Number(ttl_ms) } as BridgeRequest;
  if (isDated) request.sent_at_ms = Number(sent_at_ms);
  return request;
}

function isIntFrom(value: Value | undefined, min: number): boolean {
  return typeof value === 'bigint' && value >= min && value <= Number.MAX_SAFE_INTEGER;
}

/** @throws ColonnadeError `bad_request` */
export function readBridgeReply(text: string): BridgeReply {
  const tree = parseMessage(text);
  const isPlain =
    hasKeys(tree, REPLY_KEYS) &&
    tree.v === 1n &&
    tree.ok === true &&
    typeof tree.id === 'string' &&
    isIntFrom(tree.clock, Number.MIN_SAFE_INTEGER) &&
    tree.pillar !== undefined &&
    Array.isArray(tree.collections) &&
    tree.collections.every((id) => typeof id === 'string');
  if (!isPlain) return decodeTree(zBridgeReply, tree);
  return { ...(tree as object), v: 1, clock: Number(tree.clock) } as BridgeReply;
}

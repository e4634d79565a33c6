import { stringifyCanonical, type Value } from '@colonnade/value';
import { decodeTree, encodeText, parseMessage } from '../bus/codec.ts';
import { hasKeyCount, isBoundedString } from '../bus/fast-checks.ts';
import { LIMITS } from '../limits.ts';
import { zMasterId, zMinionId } from '../names.ts';
import { zPillarenvRequest } from '../pillars/merger.ts';
import {
  type BridgeReply,
  type BridgeRequest,
  GET_PILLAR_EVENT,
  zBridgeReply,
  zBridgeRequest,
} from './bridge.ts';

/**
 * A handwritten codec for bridge messages, which are handled thousands of times a second. Its output is identical to
 * the schema's, and any message that fails the fast checks falls back to the schema.
 */

const REQUEST_KEY_COUNT = 7;
const REPLY_KEY_COUNT = 6;

/** Serializes a request as canonical JSON. */
export function encodeBridgeRequest(request: BridgeRequest): string {
  if (
    request.secret !== undefined ||
    request.probe_secrets !== undefined ||
    request.require_accepted !== undefined
  )
    return encodeText(zBridgeRequest, request);
  const { event, master, minion_id, pillarenv, register, sent_at_ms, token, traceparent, ttl_ms, v } =
    request;
  const digest =
    request.inventory === undefined ? '' : `"inventory":${stringifyCanonical(request.inventory)},`;
  const grains = request.grains === undefined ? '' : `"grains":${stringifyCanonical(request.grains)},`;
  const registerField = register === undefined ? '' : `"register":${register},`;
  const sentAt = sent_at_ms === undefined ? '' : `"sent_at_ms":${sent_at_ms},`;
  const trace = traceparent === undefined ? '' : `"traceparent":${stringifyCanonical(traceparent)},`;
  return (
    `{"event":"${event}",${grains}${digest}"master":${stringifyCanonical(master)},"minion_id":${stringifyCanonical(minion_id)},` +
    `"pillarenv":${stringifyCanonical(pillarenv)},${registerField}${sentAt}"token":${stringifyCanonical(token)},${trace}"ttl_ms":${ttl_ms},"v":${v}}`
  );
}

/** @throws ColonnadeError `bad_request` with the first invalid field, or the position of the JSON syntax error */
export function decodeBridgeRequest(bytes: Uint8Array): BridgeRequest {
  const tree = parseMessage(bytes);
  return tryFastDecodeRequest(tree) ?? decodeTree(zBridgeRequest, tree);
}

function tryFastDecodeRequest(tree: Value): BridgeRequest | undefined {
  if (typeof tree !== 'object' || tree === null) return undefined;
  const isTraced = 'traceparent' in tree;
  const hasRegister = 'register' in tree;
  const hasSentAt = 'sent_at_ms' in tree;
  const hasDigest = 'inventory' in tree;
  const hasGrains = 'grains' in tree;
  const optionalCount =
    Number(isTraced) + Number(hasRegister) + Number(hasSentAt) + Number(hasDigest) + Number(hasGrains);
  if (!hasKeyCount(tree, REQUEST_KEY_COUNT + optionalCount)) return undefined;
  const { event, master, minion_id, pillarenv, register, sent_at_ms, token, traceparent, ttl_ms, v } = tree;
  const passesFastChecks =
    v === 1n &&
    event === GET_PILLAR_EVENT &&
    isIntAtLeast(ttl_ms, LIMITS.bridgeTtlMinMs) &&
    (!hasSentAt || isIntAtLeast(sent_at_ms, 0)) &&
    isBoundedString(token, 1, 8192) &&
    (!isTraced || isBoundedString(traceparent, 0, 64)) &&
    (!hasDigest || isBoundedString(tree.inventory, 1, 64)) &&
    (!hasGrains || isBoundedString(tree.grains, 1, LIMITS.bridgeRequestBytes)) &&
    (!hasRegister || typeof register === 'boolean') &&
    zMasterId.safeParse(master).success &&
    zMinionId.safeParse(minion_id).success &&
    zPillarenvRequest.safeParse(pillarenv).success;
  if (!passesFastChecks) return undefined;
  const request = { ...(tree as object), v: 1, ttl_ms: Number(ttl_ms) } as BridgeRequest;
  if (hasSentAt) request.sent_at_ms = Number(sent_at_ms);
  return request;
}

function isIntAtLeast(value: Value | undefined, min: number): boolean {
  return typeof value === 'bigint' && value >= min && value <= Number.MAX_SAFE_INTEGER;
}

/** @throws ColonnadeError `bad_request` */
export function decodeBridgeReply(text: string): BridgeReply {
  const tree = parseMessage(text);
  const passesFastChecks =
    hasKeyCount(tree, REPLY_KEY_COUNT) &&
    tree.v === 1n &&
    tree.ok === true &&
    typeof tree.id === 'string' &&
    isIntAtLeast(tree.clock, Number.MIN_SAFE_INTEGER) &&
    tree.pillar !== undefined &&
    Array.isArray(tree.collections) &&
    tree.collections.every((id) => typeof id === 'string');
  if (!passesFastChecks) return decodeTree(zBridgeReply, tree);
  return { ...(tree as object), v: 1, clock: Number(tree.clock) } as BridgeReply;
}

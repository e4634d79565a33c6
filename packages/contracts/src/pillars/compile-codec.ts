import { stringifyOrdered, toCanonicalBytes, type Value } from '@colonnade/value';
import { parseMessage } from '../bus/codec.ts';
import type { WireCodec } from '../bus/endpoints.ts';
import { hasKeyCount, isBoundedString } from '../bus/fast-checks.ts';
import { type ErrorCode, isErrorCode } from '../errors.ts';

type Request = { minions: { master: string; minion_id: string }[]; fresh?: boolean | undefined };
type Item =
  | { ok: true; result: { pillar: Value; secrets: string[] } }
  | { ok: false; error: { code: ErrorCode; message: string } };
type Response = { clock: number; items: Item[] };

/**
 * Encodes responses by hand, because checking a large compiled pillar against the schema costs more than serializing
 * it. Requests are still validated by the schema.
 */
export const mergerCompileCodec: WireCodec<Request, Response> = {
  writeRequest: (request) => toCanonicalBytes(request),
  readRequest: () => undefined,
  writeResponse: ({ clock, items }) =>
    Buffer.from(`{"clock":${clock},"items":[${items.map((item) => stringifyOrdered(item)).join(',')}]}`),
  readResponse(bytes) {
    const tree = parseMessage(bytes);
    if (!hasKeyCount(tree, 2) || !Array.isArray(tree.items) || !tree.items.every(isItem)) return undefined;
    if (typeof tree.clock !== 'bigint' || !Number.isSafeInteger(Number(tree.clock))) return undefined;
    return { clock: Number(tree.clock), items: tree.items as Item[] };
  },
};

function isItem(item: Value): boolean {
  if (!hasKeyCount(item, 2)) return false;
  const { ok, result, error } = item;
  if (ok === true) {
    return hasKeyCount(result, 2) && result.pillar !== undefined && isStringArray(result.secrets);
  }
  return (
    ok === false &&
    hasKeyCount(error, 2) &&
    isErrorCode(error.code) &&
    isBoundedString(error.message, 0, 2048)
  );
}

function isStringArray(value: Value | undefined): boolean {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}

import { stringifyCanonical, type Value } from '@colonnade/value';
import { parseMessage } from '../bus/codec.ts';
import type { WireCodec } from '../bus/endpoints.ts';
import { hasKeyCount, isBoundedString } from '../bus/fast-checks.ts';
import type { ErrorCode } from '../errors.ts';
import { LIMITS } from '../limits.ts';
import { TGT_TYPES, type TgtType, zMasterId, zMinionId } from '../names.ts';

/** Mirrors `zDecryptContext`. */
type OpenContext = { tgt_type: TgtType; tgt_id: string; pillarenv: string; name: string };
type Item = { context: OpenContext; enc: Value };
type Request = { token: string; master: string; minion_id: string; items: Item[] };
type Result = { ok: true; result: Value } | { ok: false; error: { code: ErrorCode; message: string } };
type Response = { items: Result[] };

const TARGET_TYPES: ReadonlySet<unknown> = new Set(TGT_TYPES);

/**
 * A handwritten codec for a merge's messages, since the schema would cost more than the merge. Its output is identical
 * to the schema's. It returns undefined for any input that is not clearly valid, so that the schema checks it.
 */
export const decryptForMergerCodec: WireCodec<Request, Response> = {
  writeRequest: ({ items, master, minion_id, token }) =>
    Buffer.from(
      `{"items":[${items.map(serializeItem).join(',')}],"master":${stringifyCanonical(master)},` +
        `"minion_id":${stringifyCanonical(minion_id)},"token":${stringifyCanonical(token)}}`,
    ),
  readRequest(bytes) {
    const tree = parseMessage(bytes);
    return isRequest(tree) ? tree : undefined;
  },
  writeResponse({ items }) {
    const texts = items.map((item) =>
      item.ok ? `{"ok":true,"result":${stringifyCanonical(item.result)}}` : stringifyCanonical(item as Value),
    );
    return Buffer.from(`{"items":[${texts.join(',')}]}`);
  },
  readResponse(bytes) {
    const tree = parseMessage(bytes);
    const isValid = hasKeyCount(tree, 1) && Array.isArray(tree.items) && tree.items.every(isSuccessItem);
    return isValid ? (tree as unknown as Response) : undefined;
  },
};

/** Caches serialized items, because a merger sends the same immutable objects over and over. */
const serializedItems = new WeakMap<Item, string>();

function serializeItem(item: Item): string {
  const cached = serializedItems.get(item);
  if (cached !== undefined) return cached;
  const text = stringifyCanonical(item as Value);
  serializedItems.set(item, text);
  return text;
}

function isRequest(tree: Value): tree is Value & Request {
  return (
    hasKeyCount(tree, 4) &&
    isBoundedString(tree.token, 1, 8192) &&
    zMasterId.safeParse(tree.master).success &&
    zMinionId.safeParse(tree.minion_id).success &&
    Array.isArray(tree.items) &&
    tree.items.length >= 1 &&
    tree.items.length <= LIMITS.kmsBatchItems &&
    tree.items.every(isItem)
  );
}

function isItem(item: Value): boolean {
  if (!hasKeyCount(item, 2) || item.enc === undefined) return false;
  const { context } = item;
  return (
    hasKeyCount(context, 4) &&
    TARGET_TYPES.has(context.tgt_type) &&
    isBoundedString(context.tgt_id, 0, 1024) &&
    isBoundedString(context.pillarenv, 1, 1024) &&
    isBoundedString(context.name, 1, 1024)
  );
}

function isSuccessItem(item: Value): boolean {
  return hasKeyCount(item, 2) && item.ok === true && item.result !== undefined;
}

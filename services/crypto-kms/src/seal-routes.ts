import type { AuditSpan } from '@colonnade/audit';
import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  clipText,
  type DecryptContext,
  type Enc,
  type Endpoint,
  encodeTree,
  hasEncMarker,
  hasNestedEncMarker,
  kmsChangeSecretFields,
  kmsCheckDecryptable,
  kmsGetSecretValueTypes,
  kmsResealMovedSecrets,
  kmsRewrap,
  kmsSeal,
  LIMITS,
  zEnc,
} from '@colonnade/contracts';
import { type KekProvider, openValue, resealValue, rewrapDek, sealValue } from '@colonnade/keyring';
import { checkValue, getValueType, type Value, ValueError } from '@colonnade/value';
import { type AuditTrail, contextToPillarRef, runAudited } from './audit-trail.ts';
import { buildOutcomeAnnotations, checkBatchBytes, type ItemResult, processEachItem } from './batch.ts';
import { buildAad, checkOpenContext, checkSealContext } from './context.ts';
import type { RecipeValueGenerator } from './generate/recipes.ts';
import type { GrantGuard } from './grants.ts';
import { applySecretFieldsChange, pickSecretFields } from './secret-fields.ts';
import type { Telemetry } from './telemetry.ts';

/**
 * The size of an encrypted item in a reply, excluding its ciphertext: field names, nonces, the wrapped DEK and the
 * longest kid.
 */
const ITEM_OVERHEAD_BYTES = 512;
/** Keeps the names of a full batch well within the size of an audit record. */
const MAX_RECORDED_CONTEXT_CHARS = 512;

/** Routes that pillar-api uses to maintain its stored values. They don't act on behalf of a user. */
export function secretMaintenanceRoutes(
  keys: KekProvider,
  trail: AuditTrail,
  telemetry: Telemetry,
  createGenerator: () => RecipeValueGenerator,
): BusRoute[] {
  /**
   * Writes one audit record for the whole batch. Each failed item carries its own error.
   * @param named the items for the record to name. pillar-api's own records name the secrets that it encrypts
   */
  const handleBatch = async <R>(
    verb: string,
    endpoint: Endpoint,
    call: CallContext,
    named: readonly { context: DecryptContext }[],
    work: () => Promise<ItemResult<R>[]>,
  ) => {
    const span = trail.begin({
      verb,
      endpoint,
      call,
      caller: 'pillar-api',
      objectRef: { resource: 'pillars' },
      user: { username: 'pillar-api', groups: ['colonnade:services'] },
    });
    const items = await work();
    telemetry.itemsProcessed(verb, items);
    // This neither decrypts nor issues anything, and the request's own records say more.
    if (endpoint === kmsSeal && call.auditID !== undefined && items.every(({ ok }) => ok)) return { items };
    const contexts = named.map(({ context }) =>
      clipText(buildAad(context), MAX_RECORDED_CONTEXT_CHARS).toWellFormed(),
    );
    const annotations = {
      ...buildOutcomeAnnotations(items),
      ...(contexts.length > 0 && { 'colonnade/contexts': JSON.stringify(contexts) }),
    };
    await trail.completeLater(span, { code: 200, annotations }, call);
    return { items };
  };
  return [
    createBusRoute(kmsSeal, ({ items }, call) =>
      handleBatch('seal', kmsSeal, call, [], () => sealBatch(keys, items, call)),
    ),
    createBusRoute(kmsChangeSecretFields, ({ items }, call) =>
      handleBatch('seal', kmsChangeSecretFields, call, [], async () => {
        checkBatchBytes(items.flatMap(({ keep, also }) => [keep ?? [], also ?? []].flat()));
        await keys.prepare(items.length);
        const generate = createGenerator();
        return processEachItem(items, call, async (change) => {
          checkSealContext(change.context);
          const { plaintext, generated } = await applySecretFieldsChange(keys, generate, change);
          return { enc: sealItem(keys, change.context, plaintext), made: generated };
        });
      }),
    ),
    // Checks that stored values still decrypt in their contexts, without returning the plaintext.
    createBusRoute(kmsCheckDecryptable, ({ items }, call) =>
      handleBatch('check', kmsCheckDecryptable, call, items, async () => {
        checkBatchBytes(items);
        return processEachItem(items, call, ({ context, enc }): Record<string, never> => {
          checkOpenContext(context);
          openValue(keys, buildAad(context), enc);
          return {};
        });
      }),
    ),
    createBusRoute(kmsGetSecretValueTypes, ({ items }, call) =>
      handleBatch('check', kmsGetSecretValueTypes, call, items, async () => {
        checkBatchBytes(items);
        return processEachItem(items, call, ({ context, enc, field }) => {
          checkOpenContext(context);
          const value = openValue(keys, buildAad(context), enc);
          return getValueType(
            field === undefined ? value : (pickSecretFields(value, [field])[field] ?? null),
          );
        });
      }),
    ),
    // Moves stored values to the active key. Only their wrapping changes.
    createBusRoute(kmsRewrap, ({ items }, call) =>
      handleBatch('rewrap', kmsRewrap, call, items, async () => {
        await keys.prepare(items.length);
        return processEachItem(items, call, ({ context, ...wrapping }) => {
          checkOpenContext(context);
          return rewrapDek(keys, buildAad(context), wrapping);
        });
      }),
    ),
  ];
}

async function sealBatch(
  keys: KekProvider,
  items: readonly { context: DecryptContext; value: Value }[],
  call: CallContext,
): Promise<ItemResult<Enc>[]> {
  await keys.prepare(items.length);
  let replyBytes = 0;
  const sealed = await processEachItem(items, call, ({ context, value }) => {
    const enc = sealItem(keys, context, value);
    replyBytes += enc.$enc.ct_b64.length + ITEM_OVERHEAD_BYTES;
    return enc;
  });
  if (replyBytes <= LIMITS.kmsBatchBytes) return sealed;
  throw new ColonnadeError(
    'too_large',
    `the encrypted batch is over ${LIMITS.kmsBatchBytes} bytes; split it`,
  );
}

function sealItem(keys: KekProvider, context: DecryptContext, value: Value): Enc {
  checkSealContext(context);
  assertPlaintext(value);
  const enc = sealValue(keys, buildAad(context), value);
  const sealedBytes = (enc.$enc.ct_b64.length / 4) * 3 - 18;
  if (sealedBytes > LIMITS.valueBytes)
    throw new ColonnadeError('too_large', `the value is over ${LIMITS.valueBytes} bytes`, { field: 'value' });
  assertDecryptable(keys, context, enc);
  return enc;
}

/** pillar-api relies on this, and may store the value without checking it. */
function assertDecryptable(keys: KekProvider, context: DecryptContext, enc: Enc): void {
  try {
    openValue(keys, buildAad(context), encodeTree(zEnc, enc));
  } catch (cause) {
    const message = 'crypto-kms encrypted a value that it cannot decrypt again; nothing is stored';
    throw new ColonnadeError('kms_unavailable', message, { cause });
  }
}

/** Rejects a value that is already encrypted, and any nested `$enc`, which would be meaningless. */
function assertPlaintext(value: Value): void {
  if (hasEncMarker(value) || hasNestedEncMarker(value)) {
    throw new ColonnadeError('value_invalid', 'the value contains the key "$enc"', { field: 'value' });
  }
  try {
    checkValue(value, { maxDepth: LIMITS.valueDepth });
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw new ColonnadeError('value_invalid', error.message, { field: 'value', cause: error });
  }
}

/** The maximum number of moves listed in a batch's audit record. */
const MAX_RECORDED_MOVES = 5;

/**
 * Re-encrypts values for new contexts. That changes who can read a secret, so it has the same requirement as a reveal:
 * a single-use grant for exactly these contexts, from a user who may read secrets.
 */
export function resealRoute(keys: KekProvider, guard: GrantGuard, telemetry: Telemetry): BusRoute {
  return createBusRoute(kmsResealMovedSecrets, async (message, call) => {
    const { items } = message;
    const moves = items.map(({ from, to }) => ({ from: buildAad(from), to: buildAad(to) }));
    const [first] = items;
    const isSingleItem = items.length === 1 && first !== undefined;
    const request = {
      endpoint: kmsResealMovedSecrets,
      message,
      call,
      reveals: items.map(({ from }) => from),
      objectRef: isSingleItem ? contextToPillarRef(first.from) : { resource: 'pillars' },
    };
    const record = (span: AuditSpan, work: () => Promise<ResealResults>) =>
      runAudited(span, work, (results) => ({
        ...buildMoveAnnotations(moves),
        ...buildOutcomeAnnotations(results),
      }));
    const results = await guard(request, record, async () => {
      checkBatchBytes(items);
      await keys.prepare(items.length);
      return await processEachItem(items, call, ({ from, to, enc }) => {
        checkOpenContext(from);
        checkSealContext(to);
        return resealValue(keys, { from: buildAad(from), to: buildAad(to) }, enc);
      });
    });
    telemetry.itemsProcessed('reseal', results);
    return { items: results };
  });
}

type ResealResults = ItemResult<Enc>[];

function buildMoveAnnotations(moves: readonly { from: string; to: string }[]): Record<string, string> {
  const entries = moves.slice(0, MAX_RECORDED_MOVES).flatMap(({ from, to }, i) => [
    [`colonnade/from-${i}`, from.slice(0, 512).toWellFormed()],
    [`colonnade/to-${i}`, to.slice(0, 512).toWellFormed()],
  ]);
  return Object.fromEntries(entries);
}

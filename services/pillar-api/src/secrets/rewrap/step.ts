import {
  type CallContext,
  ColonnadeError,
  ENC_MARKER,
  type ErrorCode,
  formatQuantity,
} from '@colonnade/contracts';
import type { EstateStore, SealedRow } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import type { KmsClient } from '../../kms/kms.ts';
import { assertItemCount, findUndecryptable, toWireContext } from '../../kms/kms-check.ts';

type WrappedDek = { kid: string; dek_wrap_nonce_b64: string; dek_wrapped_b64: string };
export type RewrapFailure = { pid: string; code: ErrorCode };

/**
 * Moves stored values to the active key version by having crypto-kms rewrap their DEKs. A value is swapped only if it
 * is unchanged and its new form decrypts, so nothing is lost.
 * @returns the number of values swapped, and the values that failed
 * @throws ColonnadeError `kms_unavailable` | `unavailable`; nothing is lost, and the next attempt continues
 */
export async function rewrapRows(
  rows: readonly SealedRow[],
  {
    store,
    kms,
    call,
  }: { store: Pick<EstateStore, 'swapSealed'>; kms: Pick<KmsClient, 'rewrap' | 'check'>; call: CallContext },
): Promise<{ swapped: number; failed: readonly RewrapFailure[] }> {
  const failed: RewrapFailure[] = [];
  const validRows = rows.flatMap((row) => {
    const wrappedDek = parseWrappedDek(row.value);
    if (wrappedDek === undefined) failed.push({ pid: row.pid, code: 'value_invalid' });
    return wrappedDek === undefined ? [] : [{ row, wrapping: wrappedDek }];
  });
  if (validRows.length === 0) return { swapped: 0, failed };
  const requestItems = validRows.map(({ row, wrapping: wrappedDek }) => ({
    ...wrappedDek,
    context: toWireContext(row),
  }));
  const { items } = await kms.rewrap({ items: requestItems }, call);
  assertItemCount(items, validRows);
  const rewrapped = validRows.flatMap(({ row }, i) => {
    const item = items[i];
    if (item?.ok === true) return [{ context: row, value: withWrappedDek(row.value, item.result) }];
    failed.push({ pid: row.pid, code: item?.error.code ?? 'internal' });
    return [];
  });
  const undecryptableIndexes = await findUndecryptable(kms, rewrapped, call);
  const swaps = rewrapped
    .filter((_, i) => !undecryptableIndexes.has(i))
    .map(({ context: { pid, value: from }, value: to }) => ({ pid, from, to }));
  const swapped = swaps.length === 0 ? 0 : await store.swapSealed(swaps);
  await assertAlreadyUndecryptable(
    kms,
    rewrapped.filter((_, i) => undecryptableIndexes.has(i)).map(({ context }) => context),
    call,
  );
  for (const i of undecryptableIndexes)
    failed.push({ pid: rewrapped[i]?.context.pid ?? '', code: 'decrypt_failed' });
  return { swapped, failed };
}

/**
 * Checks the stored form of values that failed to decrypt after rewrapping. If the stored form decrypts, the rewrap is
 * at fault.
 * @throws ColonnadeError `kms_unavailable`
 */
async function assertAlreadyUndecryptable(
  kms: Pick<KmsClient, 'check'>,
  rows: readonly SealedRow[],
  call: CallContext,
): Promise<void> {
  const undecryptableIndexes = await findUndecryptable(
    kms,
    rows.map((row) => ({ context: row, value: row.value })),
    call,
  );
  if (undecryptableIndexes.size === rows.length) return;
  throw new ColonnadeError(
    'kms_unavailable',
    `crypto-kms rewrapped ${formatQuantity(rows.length - undecryptableIndexes.size, 'value')} that it cannot decrypt again; such values are left unchanged. Check that all its processes have the same keys`,
  );
}

/**
 * Returns undefined for a value that crypto-kms could not have produced. crypto-kms reports all other problems itself.
 */
function parseWrappedDek(value: Value): WrappedDek | undefined {
  const enc = getFields(getFields(value)[ENC_MARKER]);
  const { kid, dek_wrap_nonce_b64, dek_wrapped_b64 } = enc;
  const isBoundedString = (field: Value | undefined, maxLength: number): field is string =>
    typeof field === 'string' && field.length > 0 && field.length <= maxLength;
  if (
    !isBoundedString(kid, 128) ||
    !isBoundedString(dek_wrap_nonce_b64, 32) ||
    !isBoundedString(dek_wrapped_b64, 128)
  )
    return undefined;
  return { kid, dek_wrap_nonce_b64, dek_wrapped_b64 };
}

function withWrappedDek(value: Value, wrappedDek: WrappedDek): Value {
  const enc = Object.assign(Object.create(null), getFields(getFields(value)[ENC_MARKER]), wrappedDek);
  return Object.assign(Object.create(null), getFields(value), { [ENC_MARKER]: enc });
}

function getFields(value: Value | undefined): { readonly [field: string]: Value } {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? value : {};
}

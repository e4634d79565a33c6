import {
  type CallContext,
  ColonnadeError,
  getSealedPart,
  remainingMs,
  withNewDeadline,
} from '@colonnade/contracts';
import type { ValueType } from '@colonnade/value';
import type { KmsClient } from '../kms/kms.ts';
import { type SealedValue, splitIntoChunks, toWireContext } from '../kms/kms-check.ts';

/**
 * Returns the types of stored secrets, in order. A type is undefined if crypto-kms does not report it, because
 * a damaged secret must remain replaceable. Uses at most half of the call's remaining time.
 */
export async function fetchSecretTypes(
  kms: Pick<KmsClient, 'types'>,
  secrets: readonly (SealedValue & { field?: string })[],
  call: CallContext,
): Promise<(ValueType | undefined)[]> {
  const types: (ValueType | undefined)[] = [];
  const shortCall = withNewDeadline(remainingMs(call) / 2, call);
  try {
    for (const chunk of splitIntoChunks(secrets)) {
      const items = chunk.map(({ context, value, field }) => ({
        context: toWireContext(context),
        field,
        enc: getSealedPart(value),
      }));
      const reply = await kms.types({ items }, shortCall);
      types.push(...reply.items.map((item) => (item.ok ? item.result : undefined)));
    }
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
  }
  return secrets.map((_, i) => types[i]);
}

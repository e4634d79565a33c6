import { type Call, ColonnadeError, remainingMs, restartCall, sealedPart } from '@colonnade/contracts';
import type { ValueType } from '@colonnade/value';
import type { Kms } from '../kms/kms.ts';
import { chunksOf, type Sealed, toWire } from '../kms/kms-check.ts';

/**
 * Returns the types of stored secrets, in order. A type is undefined if crypto-kms does not report it: earlier releases
 * can't, and a damaged secret must remain replaceable. Uses at most half of the call's remaining time.
 */
export async function findTypes(
  kms: Pick<Kms, 'types'>,
  secrets: readonly (Sealed & { field?: string })[],
  call: Call,
): Promise<(ValueType | undefined)[]> {
  const types: (ValueType | undefined)[] = [];
  const shortCall = restartCall(remainingMs(call) / 2, call);
  try {
    for (const chunk of chunksOf(secrets)) {
      const items = chunk.map(({ context, value, field }) => ({
        context: toWire(context),
        field,
        enc: sealedPart(value),
      }));
      const reply = await kms.types({ items }, shortCall);
      types.push(...reply.items.map((item) => (item.ok ? item.result : undefined)));
    }
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
  }
  return secrets.map((_, i) => types[i]);
}

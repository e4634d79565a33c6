import { type CallContext, ColonnadeError, type PillarContext } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { requirePermissionOn } from '../auth/rights.ts';
import type { Actor } from '../estate/pipeline-types.ts';
import type { HandlerInput } from '../http/route.ts';
import type { KmsClient, SecretRelocation } from '../kms/kms.ts';
import { assertItemCount, splitIntoChunks } from '../kms/kms-check.ts';
import { checkPlainValue, isSealedValue } from './pillar-value.ts';

type Caller = Pick<HandlerInput<unknown, unknown, unknown>, 'principal' | 'call'>;

/**
 * Encrypts a secret's value for the store. An already encrypted value is kept as is, but must decrypt with exactly this
 * pillar's AAD. Its sender needs permission to reveal the secret, so that nobody can store encrypted values that they
 * cannot read.
 * @throws ColonnadeError `value_invalid` | `forbidden` | key_not_configured | kms_unavailable
 */
export async function sealForStore(
  kms: KmsClient,
  caller: Caller & { actor?: Actor },
  context: PillarContext,
  value: Value,
): Promise<Value> {
  if (!isSealedValue(value)) {
    checkPlainValue(value);
    caller.actor?.submittedSecrets?.add(context, { whole: value });
    return kms.seal(context, value, caller.call);
  }
  await requirePermissionOn(caller.principal, 'secret:reveal', context);
  try {
    await kms.verify(caller.principal, context, value, caller.call);
  } catch (error) {
    throw toInvalidCiphertextError(error);
  }
  return value;
}

/**
 * Reports a decryption failure as a problem with the client's value rather than a stored one.
 * @param advice text to append to the message
 */
export function toInvalidCiphertextError(error: unknown, advice = ''): unknown {
  if (!(error instanceof ColonnadeError)) return error;
  if (!['decrypt_failed', 'kid_unknown', 'value_invalid', 'bad_request'].includes(error.code)) return error;
  const reason =
    'value: this "$enc" cannot be decrypted for this pillar (it belongs to another key, target, environment or name)';
  return new ColonnadeError('value_invalid', reason + advice, { field: 'value', cause: error });
}

/**
 * Has the KMS decrypt a stored value, using a grant derived from the caller's own token.
 * @throws ColonnadeError `decrypt_failed` (the stored value is at fault, not the request) | errors from crypto-kms
 */
export async function decryptStoredValue(
  kms: Pick<KmsClient, 'open'>,
  { principal, call }: Caller,
  pillar: PillarContext & { value: Value },
): Promise<Value> {
  try {
    return await kms.open(principal, pillar, pillar.value, call);
  } catch (error) {
    if (!(error instanceof ColonnadeError) || !['value_invalid', 'bad_request'].includes(error.code))
      throw error;
    const reason = 'the stored value of this pillar is not a valid encrypted value';
    throw new ColonnadeError('decrypt_failed', reason, { cause: error });
  }
}

/**
 * Has crypto-kms re-encrypt values for new locations, without the plaintext leaving it. A secret's location determines
 * who can read it, so the caller must be allowed to reveal each value, and each batch carries the caller's grant.
 * @throws ColonnadeError `forbidden` | `decrypt_failed` | `kid_unknown` | `kms_refused` | `kms_unavailable`
 */
export async function resealAll(
  kms: Pick<KmsClient, 'reseal'>,
  principal: Principal,
  moves: readonly SecretRelocation[],
  call: CallContext,
): Promise<Value[]> {
  if (moves.length === 0) return [];
  for (const { from } of moves) await requirePermissionOn(principal, 'secret:reveal', from);
  const sealed: Value[] = [];
  for (const chunk of splitIntoChunks(moves)) {
    for (const [i, item] of (await kms.reseal(principal, chunk, call)).entries()) {
      if (!item.ok) throw toStoredValueError(item.error.code, item.error.message, chunk[i]?.from.name ?? '');
      sealed.push(item.result);
    }
  }
  assertItemCount(sealed, moves);
  return sealed;
}

/** Like `resealAll`, for a single pillar. */
export async function resealPillar(
  kms: Pick<KmsClient, 'reseal'>,
  principal: Principal,
  pillar: PillarContext & { value: Value },
  to: PillarContext,
  call: CallContext,
): Promise<Value> {
  const [value] = await resealAll(kms, principal, [{ from: pillar, to, value: pillar.value }], call);
  return value as Value;
}

/** Reports an invalid value as `decrypt_failed`, because the stored value is at fault rather than the request. */
function toStoredValueError(code: ColonnadeError['code'], message: string, name: string): ColonnadeError {
  const isStoredValueInvalid = code === 'value_invalid' || code === 'decrypt_failed';
  return new ColonnadeError(
    isStoredValueInvalid ? 'decrypt_failed' : code,
    `the secret ${JSON.stringify(name)}: ${message}`,
  );
}

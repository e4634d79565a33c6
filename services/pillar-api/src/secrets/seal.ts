import { type Call, ColonnadeError, type PillarContext } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { requireOn } from '../auth/rights.ts';
import type { Input } from '../http/route.ts';
import type { Kms, Relocation } from '../kms/kms.ts';
import { checkCount, chunksOf } from '../kms/kms-check.ts';
import { checkOpenValue, isSealedValue } from './pillar-value.ts';

type Asked = Pick<Input<unknown, unknown, unknown>, 'principal' | 'call'>;

/**
 * Seals a secret's value for the store. A value that is already sealed is not sealed again, but must open under exactly
 * this pillar's AAD. Its sender must be allowed to read the secret, or it could store sealed values that it cannot
 * read.
 * @throws ColonnadeError `value_invalid` | `forbidden` | key_not_configured | kms_unavailable
 */
export async function sealForStore(
  kms: Kms,
  asked: Asked,
  context: PillarContext,
  value: Value,
): Promise<Value> {
  if (!isSealedValue(value)) {
    checkOpenValue(value);
    return kms.seal(context, value, asked.call);
  }
  await requireOn(asked.principal, 'secret:reveal', context);
  try {
    await kms.verify(asked.principal, context, value, asked.call);
  } catch (thrown) {
    throw asValueFault(thrown);
  }
  return value;
}

/** Here the client's value does not open, not a stored one. */
export function asValueFault(thrown: unknown): unknown {
  if (!(thrown instanceof ColonnadeError)) return thrown;
  if (!['decrypt_failed', 'kid_unknown', 'value_invalid', 'bad_request'].includes(thrown.code)) return thrown;
  const why =
    'value: this "$enc" does not open as the value of this pillar (another key, target, environment or name)';
  return new ColonnadeError('value_invalid', why, { field: 'value', cause: thrown });
}

/**
 * Has the KMS open what is stored, with a grant made from the caller's own token.
 * @throws ColonnadeError `decrypt_failed` (what is stored is at fault, not the request) | of crypto-kms
 */
export async function openStored(
  kms: Pick<Kms, 'open'>,
  { principal, call }: Asked,
  pillar: PillarContext & { value: Value },
): Promise<Value> {
  try {
    return await kms.open(principal, pillar, pillar.value, call);
  } catch (thrown) {
    if (!(thrown instanceof ColonnadeError) || !['value_invalid', 'bad_request'].includes(thrown.code))
      throw thrown;
    const why = 'what is stored for this pillar is not a sealed value';
    throw new ColonnadeError('decrypt_failed', why, { cause: thrown });
  }
}

/**
 * Has crypto-kms seal values for other places; their plaintext stays there. Choosing a secret's place chooses its
 * readers. So the caller must be allowed to read each value, and each batch carries the caller's grant.
 * @throws ColonnadeError `forbidden` | `decrypt_failed` | `kid_unknown` | `kms_refused` | `kms_unavailable`
 */
export async function resealAll(
  kms: Pick<Kms, 'reseal'>,
  principal: Principal,
  moves: readonly Relocation[],
  call: Call,
): Promise<Value[]> {
  if (moves.length === 0) return [];
  for (const { from } of moves) await requireOn(principal, 'secret:reveal', from);
  const sealed: Value[] = [];
  for (const chunk of chunksOf(moves)) {
    for (const [i, item] of (await kms.reseal(principal, chunk, call)).entries()) {
      if (!item.ok) throw asStored(item.error.code, item.error.message, chunk[i]?.from.name ?? '');
      sealed.push(item.result);
    }
  }
  checkCount(sealed, moves);
  return sealed;
}

/** As resealAll, the value of one pillar. */
export async function resealOne(
  kms: Pick<Kms, 'reseal'>,
  principal: Principal,
  pillar: PillarContext & { value: Value },
  to: PillarContext,
  call: Call,
): Promise<Value> {
  const [value] = await resealAll(kms, principal, [{ from: pillar, to, value: pillar.value }], call);
  return value as Value;
}

/** Here too, the stored value is at fault. */
function asStored(code: ColonnadeError['code'], message: string, name: string): ColonnadeError {
  const isStored = code === 'value_invalid' || code === 'decrypt_failed';
  return new ColonnadeError(
    isStored ? 'decrypt_failed' : code,
    `the secret ${JSON.stringify(name)}: ${message}`,
  );
}

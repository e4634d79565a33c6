import { type CallContext, copyOutline, type PillarContext, readOutline } from '@colonnade/contracts';
import { assertOutlineAllowed } from '@colonnade/merge';
import type { Value } from '@colonnade/value';
import type { Principal } from '../../auth/authenticate.ts';
import type { KmsClient } from '../../kms/kms.ts';
import { resealPillar } from '../seal.ts';

/**
 * Returns the value to store when a pillar moves, re-encrypted for its new location if necessary.
 * @throws ColonnadeError `forbidden` | `unprocessable` | errors from crypto-kms
 */
export async function relocateValue(
  kms: Pick<KmsClient, 'reseal' | 'changeFields'>,
  principal: Principal,
  pillar: PillarContext & { value: Value; isSecret: boolean },
  to: PillarContext,
  call: CallContext,
): Promise<Value> {
  if (!pillar.isSecret) return pillar.value;
  const outline = readOutline(pillar.value);
  if (outline !== undefined) assertOutlineAllowed(to);
  if (outline?.sealed.length !== 0) return await resealPillar(kms, principal, pillar, to, call);
  // There is no secret to move, so no grant is needed.
  const [empty] = await kms.changeFields([{ context: to, set: [], generate: [] }], call);
  return copyOutline(empty?.enc ?? null, pillar.value);
}

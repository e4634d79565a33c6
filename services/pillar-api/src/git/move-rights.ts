import type { PillarDraft } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import { catchForbiddenError, requirePermissionOn } from '../auth/rights.ts';
import type { PillarRecordChange } from '../estate/pipeline-types.ts';
import { authorizeSecretPlacement, type SecretPlacementDeps } from '../pipeline/checks/secret-placement.ts';

/**
 * Whether the caller could give a pillar these secrets in a direct write. Unlike a deferred move, that also checks each
 * secret reference and recipe that moves along.
 * @param sources the pillars that the secrets come from
 */
export async function canMoveSecrets(
  deps: SecretPlacementDeps,
  principal: Principal,
  { before, after }: PillarRecordChange,
  sources: readonly PillarDraft[],
): Promise<boolean> {
  const denial = await catchForbiddenError(async () => {
    for (const pillar of [...sources, after ?? []].flat())
      await requirePermissionOn(principal, 'secret:reveal', pillar);
    await authorizeSecretPlacement(deps, principal, { before, after });
  });
  return denial === undefined;
}

import { ColonnadeError, type SignInSettings } from '@colonnade/contracts';
import type { ApiTokenRecord } from '@colonnade/estate-store';
import { isLiveAdmin } from '../auth/api-token.ts';
import type { Principal } from '../auth/authenticate.ts';
import type { BookkeepingMutation, Estate } from '../estate/estate.ts';

/**
 * Builds the check that an admin is left once these tokens have ended. It belongs in the write that ends them.
 * @throws ColonnadeError `conflict` | `forbidden`
 */
export async function buildAdminGuard(
  { estate, signInSettings }: { estate: Estate; signInSettings?: SignInSettings | undefined },
  principal: Principal,
  ending: readonly ApiTokenRecord[],
): Promise<BookkeepingMutation[]> {
  const adminIds = ending.filter(({ roles }) => roles.includes('admin')).map(({ id }) => id);
  if (adminIds.length === 0) return [];
  const needsAnyAdmin = principal.identity !== undefined && !signInSettings?.retire_bootstrap_token;
  const id = needsAnyAdmin ? await findOtherAdmin(estate, adminIds) : requireOwnAdmin(principal, adminIds);
  return [{ kind: 'token.requireAdmin', id }];
}

/**
 * The caller's own admin token has to survive, because only an admin can create another. Other admin tokens don't
 * count: the response that contained one may have been lost, so nobody may have it.
 */
function requireOwnAdmin({ tokenId }: Principal, endingIds: readonly string[]): string {
  if (tokenId === undefined) {
    throw new ColonnadeError(
      'forbidden',
      'an admin token can be deleted only by a caller with another admin token',
    );
  }
  if (endingIds.includes(tokenId)) {
    const advice = 'create another admin token and use it to delete this one';
    throw new ColonnadeError('conflict', `an admin token cannot delete itself: ${advice}`);
  }
  return tokenId;
}

/**
 * A signed-in admin has no permanent token, so some other one has to remain. Otherwise the next start would bring back
 * the bootstrap token.
 */
async function findOtherAdmin(estate: Estate, endingIds: readonly string[]): Promise<string> {
  const tokens = await estate.store.listTokens();
  const other = tokens.find((token) => !endingIds.includes(token.id) && isLiveAdmin(token, Date.now()));
  if (other !== undefined) return other.id;
  throw new ColonnadeError('conflict', 'this is the last admin API token: create another one first');
}

import { type EstateStore, isFromEarlierIncarnation } from '@colonnade/estate-store';

const CLOCK_QUERY = { since: undefined, scopes: [], collections: false, masters: [], minions: [] };
const RESTORE_GAP =
  'The estate has been restored or copied to another store. Whatever happened between a backup and its restore may be missing.';

/**
 * Says so if a restore may have lost history that an answer depends on.
 * @param first the oldest record that matters. Omit it for a minion, a service or a user, whose name may have been in
 * use during the lost time, however new its records are.
 */
export async function describeRestores(
  store: Pick<EstateStore, 'snapshot'>,
  first: { tick: number } = { tick: 0 },
): Promise<string[]> {
  const { clock } = await store.snapshot(CLOCK_QUERY);
  return isFromEarlierIncarnation(first, clock) ? [RESTORE_GAP] : [];
}

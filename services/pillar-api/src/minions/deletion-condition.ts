import { ColonnadeError } from '@colonnade/contracts';
import type { EstateStore, MinionRecord } from '@colonnade/estate-store';
import type { ExtendedDateGuard } from '@colonnade/service-kit/date-guard';
import { findLastTrustedMs } from '../estate/retention.ts';
import { readClock } from './states/record.ts';
import { addMinionStatus, type MinionStatusDeps, matchesStatus, type StatusQuery } from './states/view.ts';

export type DeletionCondition = Pick<StatusQuery, 'unseen_s' | 'gone_s'>;
export type DeletionConditionDeps = Pick<MinionStatusDeps, 'config'> & {
  store: EstateStore;
  dateGuard: ExtendedDateGuard;
};

/**
 * A host that comes back keeps its ETag, so If-Match can't protect it.
 * @throws ColonnadeError `conflict` unless the minion is still retired
 */
export async function requireDeletionCondition(
  { store, config, dateGuard }: DeletionConditionDeps,
  record: MinionRecord,
  { unseen_s, gone_s }: DeletionCondition,
): Promise<void> {
  const keptError = (reason: string) =>
    new ColonnadeError('conflict', `${record.id} may still be in use, because ${reason}`);
  const estate = { store, incarnation: async () => (await readClock(store)).incarnation };
  const [minion] = await addMinionStatus({ estate, config, evidence: { gap: () => undefined } }, [record]);
  const nowMs = findLastTrustedMs(dateGuard);
  if (nowMs === undefined) throw keptError("the server's date has jumped; try again in a day");
  if (minion === undefined || minion.status.master_silent_since !== undefined)
    throw keptError('its master is silent');
  if (!matchesStatus(minion, { gone_s }, nowMs))
    throw keptError("its Salt key is accepted, or hasn't been gone for long enough");
  if (!matchesStatus(minion, { unseen_s }, nowMs)) throw keptError("it hasn't been unseen for long enough");
}

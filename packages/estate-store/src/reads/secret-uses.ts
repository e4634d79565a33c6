import { parseServiceKey } from '@colonnade/contracts/basics';
import { LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts/lookup-names';
import type { MinionRecord } from '../records/records.ts';
import type { RowStore } from '../records/rows.ts';
import { SECRET_USE_EPOCH_KEY, type SecretUse } from '../records/secret-uses.ts';
import { toMinionKey } from '../rules/page.ts';
import type { ReadRunner } from './records.ts';
import { countAllMinions } from './records.ts';

export type SecretUseReads = ReturnType<typeof createSecretUseReads>;

export const readSecretUseEpoch = async (rows: RowStore) =>
  (await rows.readMetadata(SECRET_USE_EPOCH_KEY)) ?? 'first';

/** How many messages with reports of use have been stored. Reports don't advance the clock, so this takes its place. */
export const readSecretUseCount = async (rows: Pick<RowStore, 'readMetadata'>): Promise<number> =>
  Number((await rows.readMetadata('secret-use-count')) ?? 0);

export function createSecretUseReads(read: ReadRunner) {
  return {
    /** Returns the record of each minion, in the same order. */
    getSecretUses: (minions: readonly { master: string; id: string }[]) =>
      read(async (rows): Promise<SecretUse[]> => {
        const stored = await rows.getAll('secret_uses', minions.map(toMinionKey));
        const storeEpoch = await readSecretUseEpoch(rows);
        const voidedTick = Number.parseInt(storeEpoch, 10) || 0;
        return minions.map(({ master, id }) => {
          const {
            epoch,
            lookups = [],
            day,
            baseDigest,
            previousDigest,
          } = stored.get(`${master}/${id}`) ?? {};
          const isComplete = epoch === storeEpoch;
          return { master, id, lookups, day, baseDigest, previousDigest, isComplete, storeEpoch, voidedTick };
        });
      }),
    /** Lists the minions whose records have any of these names, in any environment, as sorted `master/id` keys. */
    listSecretUserKeys: (names: readonly string[]) =>
      read(async (rows) => (await rows.findSecretUseKeys({ names })).sort()),
    /**
     * Lists the minions that count as using everything, as sorted `master/id` keys.
     * @param collections only the direct members of these
     */
    listUnknownUseKeys: (collections?: readonly string[]) =>
      read(async (rows) => {
        const epoch = await readSecretUseEpoch(rows);
        // Counting is much cheaper than listing. The last count rules out a registration in between.
        const total = await countAllMinions(rows);
        const areAllComplete = (await rows.count('secret_uses', { epoch })) === total;
        if (areAllComplete && (await countAllMinions(rows)) === total) return [];
        const complete = new Set(await rows.findSecretUseKeys({ epoch }));
        return (await rows.findMinionKeys({ collections }))
          .filter((key) => !complete.has(key) && parseServiceKey(key) === undefined)
          .sort();
      }),
    /** Returns the `master/id` keys of the minions that were first registered after a tick. This scans their history. */
    listMinionsNewSince: (tick: number) =>
      read(async (rows) => {
        const changed = await rows.find('minions', { where: { tick: { above: tick } } });
        // Without its history, a minion that has changed would pass for a new one.
        if (changed.length === 0 || (await rows.readHistoryFloor()).tick > tick) return new Set<string>();
        const where = { id: { above: 'minions:', below: 'minions;' }, tick: { above: tick } };
        const former = (await rows.find('former', { where })).map(({ was, ...end }) => ({
          minion: JSON.parse(was) as MinionRecord,
          end,
        }));
        // No link is stored, but a move deletes one minion and writes another in the same tick.
        const departures = new Set(
          former.flatMap(({ minion, end }) => (end.isDeleted ? `${end.tick} ${minion.registeredBy}` : [])),
        );
        const older = [...changed, ...former.map(({ minion }) => minion)].filter(
          (minion) => minion.tick <= tick || departures.has(`${minion.tick} ${minion.registeredBy}`),
        );
        return new Set(changed.map(toMinionKey)).difference(new Set(older.map(toMinionKey)));
      }),
    /** Whether the estate has a lookup secret, or had one when some record was completed. */
    hasLookups: () =>
      read(
        async (rows) =>
          (await rows.count('secret_uses', { epoch: { from: '' } }, 1)) > 0 ||
          (await rows.count('pillars', { name: { begins: LOOKUP_PILLAR_PREFIX } }, 1)) > 0,
      ),
    /** Returns some of the records that hook-runner has yet to hear of. */
    findUncheckedSecretUses: (limit: number) =>
      read((rows) => rows.find('secret_uses', { where: { uncheckedAtMs: { from: 0 } }, limit })),
  };
}

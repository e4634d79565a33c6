import type { Check } from '@colonnade/bus/health-checks';
import { LIMITS } from '@colonnade/contracts';
import type { MasterRecord } from '@colonnade/estate-store';
import { hasExpired, readCredentials } from '../identity/credentials.ts';
import type { Seen } from './evidence.ts';

type Fill = { holder: string; things: string; count: number; limit: number; advice: string };

const WARN_SHARE = 0.8;

export const fillingLimits: Check<Seen> = {
  name: 'limit',
  needs: ['store'],
  warnsWhen: 'a master has 80% of `MINIONS_PER_MASTER`, or of the valid tokens that it may have',
  async run(seen) {
    const fills: Fill[] = [];
    for (const master of await seen.store.listMasters())
      fills.push(...(await measureMinions(seen, master)), ...(await measureTokens(seen, master)));
    return fills
      .filter(({ count, limit }) => count >= WARN_SHARE * limit)
      .map(({ holder, things, count, limit, advice }) => ({
        about: `${things} of ${holder}`,
        warning: `The master ${holder} has ${count} of its ${limit} ${things}. ${advice}`,
      }));
  },
};

export const adviseRoom = (master: string): string =>
  `Delete retired minions with "colonnade minion delete ${master} --unseen 30d", or raise MINIONS_PER_MASTER.`;

/** The limit applies only to automatic registration. */
async function measureMinions(
  { store, config }: Seen,
  { id, onUnknownMinion }: MasterRecord,
): Promise<Fill[]> {
  if (onUnknownMinion === 'refuse') return [];
  const count = await store.countMinions({ master: id });
  const advice = `At the limit, new hosts get no pillar. ${adviseRoom(id)}`;
  return [{ holder: id, things: 'minions', count, limit: config.minionsPerMaster, advice }];
}

async function measureTokens({ store }: Seen, master: MasterRecord): Promise<Fill[]> {
  const limit = LIMITS.tokensPerMaster;
  if (master.tokenIds.length < WARN_SHARE * limit) return [];
  const count = (await readCredentials(store, master.tokenIds)).filter((one) => !hasExpired(one)).length;
  const advice = `Find the unused ones with "colonnade master get ${master.id}", and revoke them with "colonnade master token delete".`;
  return [{ holder: master.id, things: 'tokens', count, limit, advice }];
}

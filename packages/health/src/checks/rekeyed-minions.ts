import { DAY_MS, formatQuantity, LIMITS, minionEnv } from '@colonnade/contracts';
import type { EstateStore, MinionStateRow } from '@colonnade/estate-store';
import type { HealthCheck } from '../check.ts';

const WARNING_WINDOW_MS = 14 * DAY_MS;
const MAX_LISTED_MINIONS = 5;

export const rekeyedMinionsCheck: HealthCheck = {
  name: 'rekeyed',
  part: 'masters',
  warnsWhen:
    "a minion's Salt key has changed within 14 days, and it still has secrets of its own from before",
  async run({ store, fleet }) {
    if (fleet === undefined) return undefined;
    const filter = { rekeyedAtMs: { from: fleet.nowMs - WARNING_WINDOW_MS } };
    const names: string[] = [];
    for (const row of await store.findMinionStates(fleet.incarnation, filter, LIMITS.pageRows)) {
      if (await hasOlderSecret(store, row)) names.push(`${row.master}/${row.id}`);
      if (names.length > MAX_LISTED_MINIONS) break;
    }
    if (names.length === 0) return undefined;
    const listedNames = names.slice(0, MAX_LISTED_MINIONS);
    const count = `${names.length > listedNames.length ? 'more than ' : ''}${formatQuantity(listedNames.length, 'minion')}`;
    const warning = `The Salt key of ${count} has changed (${listedNames.join(', ')}), and the new key receives the old per-minion secrets. If the machine was replaced, run "colonnade exposure --minion ${names[0]}" for the command that rotates each secret.`;
    return [{ about: 'minions', permission: 'estate:read', warning }];
  },
};

async function hasOlderSecret(store: EstateStore, { master, id, rekeyedAtMs = 0 }: MinionStateRow) {
  const minionFilter = { tgtTypes: ['minion'], pillarenv: minionEnv(id, master) } as const;
  const { rows } = await store.listPillars(minionFilter, { after: undefined, limit: LIMITS.pageRows });
  return rows.some(({ isSecret, updatedAtMs }) => isSecret && updatedAtMs < rekeyedAtMs);
}

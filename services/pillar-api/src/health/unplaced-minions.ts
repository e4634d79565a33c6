import type { Check } from '@colonnade/bus/health-checks';
import { watchUnplaced } from '../minions/unplaced.ts';
import type { Seen } from './evidence.ts';

export const unplacedMinions: Check<Seen> = {
  name: 'unplaced',
  needs: ['store'],
  warnsWhen: 'a new minion is in none of the collections that the export could not write rules for',
  async run({ keep }) {
    const { warnings } = await keep(watchUnplaced)();
    return warnings?.map((warning) => ({ about: 'minions', permission: 'estate:read', warning }));
  },
};

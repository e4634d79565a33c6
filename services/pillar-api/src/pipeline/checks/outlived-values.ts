// Restores and imports generate such values again. This check catches the rest, such as a proposal that was waiting.
import { ColonnadeError } from '@colonnade/contracts';
import { describeFieldPath } from '@colonnade/value/outline';
import { describePillarenv } from '../../estate/describe-pillarenv.ts';
import { filterChangesByKind } from '../../estate/pipeline-types.ts';
import { findValuesOutlivingMinion } from '../../generated-values/outlived-values.ts';
import type { ChangeCheck } from './check.ts';

export const valueOutlivingMinionCheck: ChangeCheck = {
  name: 'outlived',
  finds: 'a generated value from before its minion was deleted',
  reads: 'records',
  async run({ store }, { proposal, records }) {
    const pillars = filterChangesByKind(records, 'pillar');
    const inUse = pillars.flatMap(({ before }) => before ?? []);
    for (const { after, isRestored } of pillars) {
      if (after === undefined || (proposal === undefined && !isRestored)) continue;
      const [outlivedValue] = await findValuesOutlivingMinion(store, after, inUse);
      if (outlivedValue === undefined) continue;
      const detail = `${describeFieldPath(outlivedValue.path, after.name)} was generated before ${describePillarenv(after.pillarenv)} was deleted, so it may have leaked`;
      const advice = proposal === undefined ? 'Try again' : 'Close the proposal and propose again';
      const reason = `${detail}. ${advice}, which generates a new value`;
      return [{ detail, error: new ColonnadeError('precondition_failed', reason, { reason: 'outdated' }) }];
    }
    return [];
  },
};

import { formatQuantity } from '@colonnade/contracts';
import type { PillarComparison } from '../effects/compare.ts';
import { createEffectsTally } from '../effects/tally.ts';

/**
 * Describes the memberships that `COMPATIBILITY=0.4` leaves out of the effects. Approvers must still see them, because
 * they can decide which states a minion gets.
 */
export function createMembershipNoteCollector(): {
  add(minion: string, joined: readonly PillarComparison[]): void;
  result(): string[];
} {
  const tally = createEffectsTally();
  return {
    add: (minion, joined) => tally.add({ minion }, joined),
    result() {
      const { changes, more } = tally.result();
      const notes = changes.map(({ before, after, count, minions }) => {
        const action = after === undefined ? `leave ${before}` : `join ${after}`;
        const others = count > minions.length ? ' and others' : '';
        return `${formatQuantity(count, 'minion')} will ${action}, which Salt can target: ${minions.join(', ')}${others}.`;
      });
      return more ? [...notes, 'Other memberships change too.'] : notes;
    },
  };
}

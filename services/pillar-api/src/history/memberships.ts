import type { MinionState } from '@colonnade/contracts';
import { type MinionRecord, namedCollections, type State } from '@colonnade/estate-store';
import { viewTime } from '../estate/view-fields.ts';

/**
 * Converts a minion's stored states to a list of changes. A state records only who replaced or deleted it, so the
 * author of each update comes from the previous state.
 */
export function viewMemberships(states: readonly State<MinionRecord>[]): MinionState[] {
  return states.flatMap(({ record, end }, i): MinionState[] => {
    const before = states[i - 1]?.end;
    const held = {
      clock: record.tick,
      collections: [...namedCollections(record)],
      rule_collections: [...(record.byRule ?? [])],
    };
    const begun: MinionState =
      before?.tick === record.tick
        ? { ...held, op: 'update', by: before.by, at: viewTime(before.atMs) }
        : { ...held, op: before === undefined || before.isDeleted ? 'known' : 'gap', by: null, at: null };
    // If an ended state has no successor, an older release changed or deleted the minion.
    if (end === undefined || (!end.isDeleted && i < states.length - 1)) return [begun];
    const gone = { clock: end.tick, collections: [], rule_collections: [] };
    if (!end.isDeleted) return [begun, { ...gone, op: 'gap', by: null, at: null }];
    return [begun, { ...gone, op: 'delete', by: end.by, at: viewTime(end.atMs) }];
  });
}

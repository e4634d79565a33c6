import { type MinionVersion, toIsoTime } from '@colonnade/contracts';
import { getExplicitCollections, type MinionRecord, type RecordState } from '@colonnade/estate-store';

/**
 * Converts a minion's stored states to a list of changes. A state records only who replaced or deleted it, so the
 * author of each update comes from the previous state.
 */
export function toMembershipHistory(states: readonly RecordState<MinionRecord>[]): MinionVersion[] {
  return states.flatMap(({ record, end }, i): MinionVersion[] => {
    const previousEnd = states[i - 1]?.end;
    const membership = {
      clock: record.tick,
      collections: [...getExplicitCollections(record)],
      rule_collections: [...(record.byRule ?? [])],
    };
    const startState: MinionVersion =
      previousEnd?.tick === record.tick
        ? { ...membership, op: 'update', by: previousEnd.by, at: toIsoTime(previousEnd.atMs) }
        : {
            ...membership,
            op: previousEnd === undefined || previousEnd.isDeleted ? 'known' : 'gap',
            by: null,
            at: null,
          };
    // If an ended state has no successor, the minion was changed or deleted without a record of it.
    if (end === undefined || (!end.isDeleted && i < states.length - 1)) return [startState];
    const endState = { clock: end.tick, collections: [], rule_collections: [] };
    if (!end.isDeleted) return [startState, { ...endState, op: 'gap', by: null, at: null }];
    return [startState, { ...endState, op: 'delete', by: end.by, at: toIsoTime(end.atMs) }];
  });
}

/** Keeps the states since the minion's last deletion, or since the last gap, which may hide one. */
export function omitFormerStates(
  states: readonly RecordState<MinionRecord>[],
): readonly RecordState<MinionRecord>[] {
  const last = states.findLastIndex(
    ({ end }, i) => end !== undefined && (end.isDeleted || end.tick !== states[i + 1]?.record.tick),
  );
  return states.slice(last + 1);
}

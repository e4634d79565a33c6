// Says where a proposal's changes are, which decides who may read it once its content is gone.
import { minionTarget, rootTarget, serviceTarget, type TargetPlace } from '@colonnade/contracts';
import { filterChangesByKind, type RecordChange } from './pipeline-types.ts';

/** `needsOwner` means that reading the place is not enough, as for the parent of a new collection. */
export type ProposalPlace = Pick<TargetPlace, 'tgtType' | 'tgtId' | 'pillarenv'> & { needsOwner?: true };

/** Returns the places of the records before and after a change, or undefined if one of them is outside every team. */
export function listProposalPlaces(records: readonly RecordChange[]): ProposalPlace[] | undefined {
  const newParents = new Map(
    filterChangesByKind(records, 'collection')
      .filter(({ before }) => before === undefined)
      .map(({ id, after }) => [id, after?.parentId]),
  );
  /** A new collection is not in the tree yet, so its nearest stored ancestor stands for it. */
  const toStoredPlace = (place: ProposalPlace | undefined): ProposalPlace | undefined => {
    if (place?.tgtType !== 'collection' || !newParents.has(place.tgtId)) return place;
    let id: string | undefined = place.tgtId;
    for (let level = 0; id !== undefined && newParents.has(id); level += 1)
      id = level < newParents.size ? newParents.get(id) : undefined;
    return toOwnedPlace(id);
  };
  const places = new Map<string, ProposalPlace>();
  for (const record of records) {
    const recordPlaces = listRecordPlaces(record).map(toStoredPlace);
    if (recordPlaces.length === 0) return undefined;
    for (const place of recordPlaces) {
      if (place === undefined) return undefined;
      places.set(JSON.stringify(place), place);
    }
  }
  return places.size === 0 ? undefined : [...places.values()];
}

function listRecordPlaces(record: RecordChange): (ProposalPlace | undefined)[] {
  const mapSides = <R>(
    { before, after }: { before: R | undefined; after: R | undefined },
    toPlace: (side: R) => ProposalPlace | undefined,
  ) => [before, after].flatMap((side) => (side === undefined ? [] : [toPlace(side)]));
  switch (record.kind) {
    case 'pillar':
      return mapSides(record, ({ tgtType, tgtId, pillarenv }) =>
        tgtType === 'task' || tgtType === 'task_tpl' ? undefined : { tgtType, tgtId, pillarenv },
      );
    case 'minion':
    case 'inventory':
      return [minionTarget(record.id, record.master ?? '')];
    case 'service':
      return [serviceTarget(record.id)];
    case 'collection': {
      const { id, before, after } = record;
      const isMoved = before !== undefined && after !== undefined && before.parentId !== after.parentId;
      return [{ tgtType: 'collection', tgtId: id }, ...(isMoved ? [toOwnedPlace(after.parentId)] : [])];
    }
    case 'schema':
      return mapSides(record, ({ collectionId: tgtId }) =>
        tgtId === undefined ? rootTarget : { tgtType: 'collection', tgtId },
      );
    case 'protection':
      // A team must not be able to lift a protection from a collection that it only reads.
      return mapSides(record, ({ collection }) => toOwnedPlace(collection));
    default:
      return [];
  }
}

function toOwnedPlace(tgtId: string | undefined): ProposalPlace | undefined {
  return tgtId === undefined ? undefined : { tgtType: 'collection', tgtId, needsOwner: true };
}

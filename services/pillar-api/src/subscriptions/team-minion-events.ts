import { EVENT_DATA_SCHEMAS, minionTarget, type TargetPlace } from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import { getMinionPath } from '../estate/estate-events.ts';

const zMinion = EVENT_DATA_SCHEMAS['minion.moved']
  .pick({ id: true, master: true, from_master: true, collections: true })
  .partial({ from_master: true, collections: true });

/**
 * Returns a minion's event as a team gets it: without the collections that the team can't read, and with only the
 * team's side of a move between masters.
 */
export function filterMinionEventToTeam(
  event: ValueObject,
  fullData: ValueObject,
  mayRead: (place: TargetPlace) => boolean,
): ValueObject | undefined {
  const minion = zMinion.safeParse(fullData).data;
  if (minion === undefined) return undefined;
  const { id, master, from_master: fromMaster, collections } = minion;
  const origin =
    fromMaster !== undefined && mayRead(minionTarget(id, fromMaster))
      ? { from_master: fromMaster }
      : undefined;
  if (!mayRead(minionTarget(id, master)))
    return (
      origin && {
        ...event,
        subject: getMinionPath({ master: origin.from_master, id }),
        data: { id, ...origin },
      }
    );
  const { from_master: _, ...data } = fullData;
  const readable = collections?.filter((tgtId) => mayRead({ tgtType: 'collection', tgtId }));
  return { ...event, data: { ...data, ...origin, ...(readable && { collections: readable }) } };
}

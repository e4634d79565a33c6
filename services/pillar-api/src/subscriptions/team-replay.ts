import { parseEnv, parseEventSubject } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { isMapping, type ValueObject } from '@colonnade/value';
import type { SelectedEvent } from './select.ts';

export type PredecessorStore = Pick<EstateStore, 'getService' | 'readStates'>;

/**
 * Drops the stored events of services and minions that have since been deleted. A team owns both by name, and the name
 * may have been somebody else's then.
 * @throws ColonnadeError `unavailable`
 */
export async function dropPredecessorEvents(
  store: PredecessorStore,
  events: readonly SelectedEvent[],
): Promise<SelectedEvent[]> {
  const isCurrent = async ({ message, event }: SelectedEvent): Promise<boolean> => {
    const { service, type } = parseEventSubject(message.subject);
    if (service !== undefined) {
      const record = await store.getService(service);
      return record !== undefined && message.storedAtMs >= (record.createdAtMs ?? 0);
    }
    const key = findMinionKey(type, isMapping(event.data) ? event.data : {});
    const states = key === undefined ? [] : await store.readStates('minions', key);
    return !states.some(({ end }) => end?.isDeleted && end.tick >= Number(event.clock));
  };
  const currentEvents = [];
  for (const event of events) if (await isCurrent(event)) currentEvents.push(event);
  return currentEvents;
}

function findMinionKey(type: string, data: ValueObject): string | undefined {
  if (type.startsWith('minion.')) return `${data.master ?? data.from_master}/${data.id}`;
  const origin = data.from !== undefined && isMapping(data.from) ? data.from : {};
  const env = parseEnv(String(data.pillarenv ?? origin.pillarenv ?? ''));
  return env.kind === 'minion' ? `${env.master}/${env.minionId}` : undefined;
}

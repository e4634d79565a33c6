// The records through which services are merged like minions.
import { ColonnadeError, formatQuantity, SERVICES_MASTER } from '@colonnade/contracts';
import { type EstateStore, type Mutation, requireAllFields } from '@colonnade/estate-store';
import { readMinionScopePillars } from '../generated-values/find-slots.ts';
import { isMinionGeneratedPillar } from '../generated-values/slots.ts';
import { formatMinionKey } from '../minions/reach.ts';

/** Adds their collections to the views of services. */
export async function withServiceCollections<V extends { id: string }>(
  store: Pick<EstateStore, 'pickMinions'>,
  views: readonly V[],
): Promise<(V & { collections?: string[] })[]> {
  const toKey = ({ id }: V) => formatMinionKey({ master: SERVICES_MASTER, id });
  const members = await store.pickMinions(views.map(toKey));
  return views.map((view) => {
    const member = members.get(toKey(view));
    return member === undefined ? view : { ...view, collections: [...member.collections] };
  });
}

export async function buildServiceMemberPut(
  store: Pick<EstateStore, 'getMinion'>,
  id: string,
  collections: readonly string[],
  author: string,
): Promise<Mutation> {
  const before = await store.getMinion(SERVICES_MASTER, id);
  const registeredBy = before?.registeredBy ?? author;
  const record = requireAllFields('minion.put', { master: SERVICES_MASTER, id, collections, registeredBy });
  return { kind: 'minion.put', expect: before?.tick ?? 'absent', record };
}

/** @throws ColonnadeError `conflict` if the service has pillars of its own, apart from generated values */
export async function buildServiceMemberDeletion(
  store: Pick<EstateStore, 'getMinion' | 'snapshot'>,
  id: string,
): Promise<Mutation[]> {
  const member = await store.getMinion(SERVICES_MASTER, id);
  if (member === undefined) return [];
  const pillars = (await readMinionScopePillars(store, member)).filter(
    (pillar) => !isMinionGeneratedPillar(pillar),
  );
  if (pillars.length > 0) {
    const summary = `the service has ${formatQuantity(pillars.length, 'pillar')} of its own`;
    throw new ColonnadeError('conflict', `${summary}: delete or move them first`, {
      reason: 'in_use',
      details: { kind: 'service', obstacle: 'pillars', summary },
    });
  }
  return [{ kind: 'minion.delete', master: SERVICES_MASTER, id, expect: member.tick }];
}

// The masters that serve generations have copies of secrets in hook-runner's folder.
import type { Bus } from '@colonnade/bus';
import { hooksRequestGeneration, startCall } from '@colonnade/contracts';
import { type EstateStore, readHasVetoHook, servesGenerations } from '@colonnade/estate-store';

type Store = Pick<EstateStore, 'listMasters' | 'readMetadata'>;

const BUDGET_MS = 10_000;

export async function isAnyGenerationServed(store: Store): Promise<boolean> {
  const hasVetoHook = await readHasVetoHook(store);
  return (await store.listMasters()).some((master) => servesGenerations(master, hasVetoHook));
}

/**
 * Has hook-runner replace its copies with the rewrapped ones.
 * @throws ColonnadeError if it doesn't answer
 */
export async function refreshServedGenerations(store: Store, bus: Pick<Bus, 'request'>): Promise<void> {
  if (!(await isAnyGenerationServed(store))) return;
  const call = { ...startCall(BUDGET_MS), user: 'pillar-api, after a rewrap' };
  await bus.request(hooksRequestGeneration, { all: false }, call);
}

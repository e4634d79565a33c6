// The masters that serve generations have copies of secrets in hook-runner's folder.
import type { Bus } from '@colonnade/bus';
import {
  ColonnadeError,
  formatQuantity,
  formatShortList,
  hooksRequestGeneration,
  startCall,
  toColonnadeError,
} from '@colonnade/contracts';
import { type EstateStore, readHasVetoHook, servesGenerations } from '@colonnade/estate-store';

type Store = Pick<EstateStore, 'listMasters' | 'readMetadata'>;

const BUDGET_MS = 10_000;
const MAX_NAMED_MINIONS = 10;

async function listServingMasters(store: Store): Promise<string[]> {
  const hasVetoHook = await readHasVetoHook(store);
  return (await store.listMasters())
    .filter((master) => servesGenerations(master, hasVetoHook))
    .map(({ id }) => id);
}

export async function isAnyGenerationServed(store: Store): Promise<boolean> {
  return (await listServingMasters(store)).length > 0;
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

/** @throws ColonnadeError `conflict` if a minion could not be served without these key versions, or `unavailable` */
export async function assertGenerationsCanSpare(
  store: Store,
  bus: Pick<Bus, 'request'>,
  kids: string[],
): Promise<void> {
  const masters = await listServingMasters(store);
  if (masters.length === 0) return;
  const call = { ...startCall(BUDGET_MS), user: 'pillar-api, before barring a key' };
  const { stranded = [] } = await bus
    .request(hooksRequestGeneration, { all: false, barring: { kids, masters } }, call)
    .catch((cause) => {
      const reason = `hook-runner did not say whether accepted pillars still need the older versions (${toColonnadeError(cause).code}). Try again once it is running and its generation has finished`;
      throw new ColonnadeError('unavailable', reason, { cause });
    });
  if (stranded.length === 0) return;
  const names = formatShortList(stranded, MAX_NAMED_MINIONS);
  throw new ColonnadeError(
    'conflict',
    `${formatQuantity(stranded.length, 'minion still gets', 'minions still get')} a replaced secret that needs an older version, because the hooks have not accepted the change: ${names}. Run "colonnade explain" to see why and fix that, or run "colonnade master set ID --serve live"`,
  );
}

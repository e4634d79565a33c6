import type { Bus } from '@colonnade/bus';
import { type Call, type Explained, hooksMinionPolicies, toColonnadeError } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { explainPolicies } from '@colonnade/policies';

/**
 * Adds the order of policies to an explanation. A merger cannot do this, because it never sees previewed or past
 * values.
 */
export function withPolicies(explained: Explained, { omit_values }: { omit_values: boolean }): Explained {
  if (omit_values || !explained.pillarenv.split(',').includes('base')) return explained;
  const policies = explainPolicies(explained.keys);
  return policies === undefined ? explained : { ...explained, policies };
}

/**
 * Adds the minion's generation if its master serves generations. If hook-runner is down, the rest of the explanation is
 * still returned.
 */
export async function withGeneration(
  explained: Explained,
  { store, bus, call }: { store: Pick<EstateStore, 'getMaster'>; bus: Pick<Bus, 'request'>; call: Call },
): Promise<Explained> {
  const { master, minion_id } = explained;
  if ((await store.getMaster(master))?.serve !== 'generation') return explained;
  const { generation } = await bus
    .request(hooksMinionPolicies, { master, minion_id }, call)
    .catch((thrown) => ({ generation: { error: toColonnadeError(thrown).message } }));
  return { ...explained, generation };
}

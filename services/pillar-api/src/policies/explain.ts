import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  type ExplainResponse,
  hooksGetMinionPolicyStatus,
  type Rights,
  toColonnadeError,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { explainPolicies } from '@colonnade/policies';
import { redactFailure } from '../auth/hook-output.ts';

/**
 * Adds the order of policies to an explanation. A merger cannot do this, because it never sees previewed or past
 * values.
 */
export function withPolicyOrder(
  explanation: ExplainResponse,
  { omit_values }: { omit_values: boolean },
): ExplainResponse {
  if (omit_values || !explanation.pillarenv.split(',').includes('base')) return explanation;
  const policies = explainPolicies(explanation.keys);
  return policies === undefined ? explanation : { ...explanation, policies };
}

/**
 * Adds the minion's generation if its master serves generations. If hook-runner is down, the rest of the explanation is
 * still returned.
 */
export async function withGeneration(
  explanation: ExplainResponse,
  {
    store,
    bus,
    call,
  }: { store: Pick<EstateStore, 'getMaster'>; bus: Pick<Bus, 'request'>; call: CallContext },
  rights: Rights,
): Promise<ExplainResponse> {
  const { master, minion_id } = explanation;
  if ((await store.getMaster(master))?.serve !== 'generation') return explanation;
  const generation = await bus.request(hooksGetMinionPolicyStatus, { master, minion_id }, call).then(
    (status) => redactFailure(rights, status.generation),
    (error) => ({ error: toColonnadeError(error).message }),
  );
  return { ...explanation, generation };
}

import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  type ExplainResponse,
  hooksGetMinionPolicyStatus,
  isServiceMember,
  type Rights,
  toColonnadeError,
} from '@colonnade/contracts';
import { type EstateStore, readHasVetoHook, servesGenerations } from '@colonnade/estate-store';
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
 * Adds the minion's generation if its master has `serve: generation`, or if a hook may be holding a change back. If
 * hook-runner is down, the rest of the explanation is still returned.
 */
export async function withGeneration(
  explanation: ExplainResponse,
  {
    store,
    bus,
    call,
  }: { store: Pick<EstateStore, 'getMaster' | 'readMetadata'>; bus: Pick<Bus, 'request'>; call: CallContext },
  rights: Rights,
): Promise<ExplainResponse> {
  if (isServiceMember(explanation)) return explanation;
  const { master, minion_id } = explanation;
  const record = await store.getMaster(master);
  if (!servesGenerations(record, await readHasVetoHook(store))) return explanation;
  const generation = await bus.request(hooksGetMinionPolicyStatus, { master, minion_id }, call).then(
    (status) => redactFailure(rights, status.generation),
    (error) => ({ error: toColonnadeError(error).message }),
  );
  const isCurrent = 'waiting' in generation && generation.waiting.length === 0;
  return isCurrent && record?.serve === undefined ? explanation : { ...explanation, generation };
}

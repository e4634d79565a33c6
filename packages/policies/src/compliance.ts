import { type ExpectedDirective, POLICIES_PILLAR_KEY } from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import { z } from 'zod';

const zDeliveredPolicies = z.array(
  z.object({
    id: z.string(),
    directives: z.array(z.object({ id: z.string(), digest: z.string().optional() })),
    discarded: z.array(z.object({ id: z.string(), reason: z.string() })),
  }),
);

/** Lists the directives that should report a result for a compiled pillar, in run order. */
export function listExpectedDirectives(pillar: ValueObject): ExpectedDirective[] {
  return (zDeliveredPolicies.safeParse(pillar[POLICIES_PILLAR_KEY]).data ?? []).flatMap(
    ({ id: policy, directives, discarded }) => [
      ...directives.map((directive) => ({ ...directive, policy })),
      ...discarded.map(({ id, reason }) => ({ id, policy, discarded: reason })),
    ],
  );
}

/** One state of a run. `result` is null for a change that `test=True` did not make. */
export type SaltStateResult = {
  id: string;
  name: string;
  sls: string;
  result: boolean | null;
  comment: string;
};
type ComplianceReport = {
  id: string;
  status: 'applied' | 'failed' | 'missing' | 'discarded';
  detail: string;
};

const SLS = 'colonnade.policies';
const MARKER = 'policy ';

/** Compares the states of a run, given in execution order, with what was expected. */
export function checkCompliance(
  expected: readonly ExpectedDirective[],
  states: readonly SaltStateResult[],
): ComplianceReport[] {
  const byOwner = groupByOwner(expected, states);
  return expected.map(({ id, policy, digest = '', discarded }): ComplianceReport => {
    if (discarded !== undefined) return { id, status: 'discarded', detail: discarded };
    const directiveStates = [...new Set([policy, id])].flatMap((owner) => byOwner.get(owner) ?? []);
    const executedRefs = directiveStates.find((state) => state.id === MARKER + policy)?.name.split(' ') ?? [];
    if (!executedRefs.includes(`${id}@${digest}`)) {
      const hasOtherDigest = executedRefs.some((ref) => ref.startsWith(`${id}@`));
      return {
        id,
        status: 'missing',
        detail: hasOtherDigest ? 'it ran with other parameters or files' : 'it did not run',
      };
    }
    const failed = directiveStates.find(({ result }) => result === false);
    if (failed !== undefined) return { id, status: 'failed', detail: `${failed.id}: ${failed.comment}` };
    const pending = directiveStates.find(({ result }) => result === null);
    if (pending !== undefined)
      return { id, status: 'missing', detail: `${pending.id}: would change (test=True)` };
    // With failhard, Salt can stop in the middle of a merged policy.
    if (directiveStates.length === 1 && states.at(-1)?.result === false)
      return { id, status: 'missing', detail: 'none of its states ran' };
    return { id, status: 'applied', detail: '' };
  });
}

/** A state belongs to the policy or directive that its ID starts with, or else to the most recently started policy. */
function groupByOwner(expected: readonly ExpectedDirective[], states: readonly SaltStateResult[]) {
  const owners = new Set(expected.flatMap(({ id, policy }) => [id, policy]));
  let current = '';
  return Map.groupBy(
    states.filter(({ sls }) => sls === SLS),
    ({ id }) => {
      if (id.startsWith(MARKER) && /^\S+[/:]\S+$/u.test(id.slice(MARKER.length)))
        current = id.slice(MARKER.length);
      const [first = ''] = id.split(' ');
      return owners.has(first) ? first : current;
    },
  );
}

import type { Explained } from '@colonnade/contracts';
import { explainPolicies } from '@colonnade/policies';

/** Adds the order of policies to an explanation. A merger cannot: it gets no values of a preview or of the past. */
export function withPolicies(explained: Explained, { omit_values }: { omit_values: boolean }): Explained {
  if (omit_values || !explained.pillarenv.split(',').includes('base')) return explained;
  const policies = explainPolicies(explained.keys);
  return policies === undefined ? explained : { ...explained, policies };
}

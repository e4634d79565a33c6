import { POLICIES_PILLAR_KEY } from '@colonnade/contracts';
import { orderedEntries, toOrderedObject, type Value, type ValueObject } from '@colonnade/value';
import { type PolicyDefinition, parsePolicyDefinition } from './definitions.ts';
import { orderPolicies, type Policy } from './order.ts';

/**
 * Replaces the techniques, directives and rules in a merged pillar with a single ordered list of policies for the
 * minion. Secrets and malformed definitions remain ordinary pillars.
 * @param options if `hasBase` is false, the techniques (which live in `base`) are missing, so no list is produced
 */
export function replaceDefinitionsWithPolicies(
  pillar: ValueObject,
  options: { isSecret: (name: string) => boolean; hasBase: boolean },
): ValueObject {
  const definitions: PolicyDefinition[] = [];
  const entries: [string, Value][] = [];
  for (const [name, value] of orderedEntries(pillar)) {
    const definition = options.isSecret(name) ? undefined : parsePolicyDefinition(name, value);
    if (typeof definition === 'object') definitions.push(definition);
    else entries.push([name, value]);
  }
  const policies = options.hasBase ? orderPolicies(definitions) : [];
  if (policies.length > 0) entries.push([POLICIES_PILLAR_KEY, policies.map(toSaltPolicy)]);
  return toOrderedObject(entries);
}

/** Don't name a field `values`, `items` or `keys`, because Jinja would find the dict method instead. */
function toSaltPolicy(policy: Policy): Value {
  const { id, uses } = policy;
  const discarded = policy.discarded.map((use) => ({ id: use.id, reason: use.reason }));
  if ('error' in policy) {
    return { id, error: policy.error, directives: uses.map((use) => ({ id: use.id })), discarded };
  }
  const { id: technique, path, files, digest } = policy.technique;
  const directives = uses.map((use) => ({
    id: use.id,
    rule: use.rule.id,
    directive: use.directiveId,
    parameters: use.directive?.parameters ?? {},
    digest: `${digest}${use.directive?.digest}`,
  }));
  return { id, technique, path, files, directives, discarded };
}

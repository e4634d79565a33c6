import { POLICIES_KEY } from '@colonnade/contracts';
import { entriesOf, objectOf, type Value, type ValueObject } from '@colonnade/value';
import { type Definition, readDefinition } from './definitions.ts';
import { orderPolicies, type Policy } from './order.ts';

/**
 * A merged pillar as the minion gets it: one ordered list in place of its techniques, directives and rules.
 * Secrets and malformed definitions stay ordinary pillars.
 * @param options `hasBase`: without the environment `base` the techniques are missing, so there is no list
 */
export function foldPolicies(
  pillar: ValueObject,
  options: { isSecret: (name: string) => boolean; hasBase: boolean },
): ValueObject {
  const definitions: Definition[] = [];
  const kept: [string, Value][] = [];
  for (const [name, value] of entriesOf(pillar)) {
    const found = options.isSecret(name) ? undefined : readDefinition(name, value);
    if (typeof found === 'object') definitions.push(found);
    else kept.push([name, value]);
  }
  const policies = options.hasBase ? orderPolicies(definitions) : [];
  if (policies.length > 0) kept.push([POLICIES_KEY, policies.map(forSalt)]);
  return objectOf(kept);
}

/** No field is called `values`, `items` or `keys`: Jinja would find the method. */
function forSalt(policy: Policy): Value {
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

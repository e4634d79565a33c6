import type { ExplainedPolicies } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { type PolicyDefinition, parsePolicyDefinition } from './definitions.ts';
import { type DirectiveUse, orderPolicies } from './order.ts';

/** Builds the `policies` section of an explanation, or returns undefined if it would be empty. */
export function explainPolicies(
  keys: readonly { name: string; value: Value; is_secret: boolean }[],
): ExplainedPolicies | undefined {
  const definitions: PolicyDefinition[] = [];
  const ignored: ExplainedPolicies['ignored'] = [];
  for (const { name, value, is_secret } of keys) {
    const definition = parsePolicyDefinition(name, value);
    if (definition === undefined) continue;
    if (is_secret) ignored.push({ name, reason: 'it is a secret' });
    else if (typeof definition === 'string') ignored.push({ name, reason: definition });
    else definitions.push(definition);
  }
  const order = orderPolicies(definitions).map((policy) => ({
    id: policy.id,
    ...('error' in policy
      ? { error: policy.error }
      : { technique: policy.technique.id, instances: policy.technique.instances }),
    directives: policy.uses.map(toUseView),
    discarded: policy.discarded.map((use) => ({ ...toUseView(use), reason: use.reason })),
  }));
  return order.length + ignored.length === 0 ? undefined : { order, ignored };
}

function toUseView({ rule, directiveId, directive }: DirectiveUse) {
  return {
    rule: rule.id,
    rule_name: rule.name,
    directive: directiveId,
    directive_name: directive?.name ?? directiveId,
    ...(directive === undefined ? {} : { priority: directive.priority }),
  };
}

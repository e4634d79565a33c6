import { isDeepStrictEqual } from 'node:util';
import { compileRuleFinder } from './evaluate.ts';
import { type AuditPolicy, isLevelAtLeast, type PolicyRule } from './types.ts';

const LIST_FIELDS = ['users', 'userGroups', 'verbs', 'namespaces', 'resources', 'nonResourceURLs'] as const;

/**
 * Returns warnings about a valid policy: rules that a single earlier rule shadows, and rules that record Kubernetes
 * Secrets.
 */
export function lintPolicy({ rules }: AuditPolicy): string[] {
  const findRule = compileRuleFinder(rules);
  return rules.flatMap((rule, index) => {
    const shadowingIndex = rules.slice(0, index).findIndex((other) => covers(other, rule));
    if (shadowingIndex >= 0)
      return `rules[${index}] never applies: rules[${shadowingIndex}] matches all its requests first`;
    const appliesToSecrets = (verb: string) =>
      findRule({
        user: { name: rule.users[0] ?? '', groups: ['system:authenticated', ...rule.userGroups] },
        verb,
        isResource: true,
        apiGroup: '',
        resource: 'secrets',
        subresource: '',
        namespace: rule.namespaces[0] ?? 'default',
        name: '',
        path: '',
      }) === index;
    const verbs = ['create', 'update', 'patch', ...(rule.level === 'RequestResponse' ? ['get', 'list'] : [])];
    if (!isLevelAtLeast(rule.level, 'Request') || !verbs.some(appliesToSecrets)) return [];
    return `rules[${index}] makes a kube-apiserver record the contents of Secrets: put a Metadata rule for secrets before it`;
  });
}

/** Whether `wide` matches every request that `narrow` matches. Patterns are compared literally. */
function covers(wide: PolicyRule, narrow: PolicyRule): boolean {
  return LIST_FIELDS.every((name) => {
    const isInWide = (entry: unknown) => wide[name].some((other) => isDeepStrictEqual(other, entry));
    return wide[name].length === 0 || (narrow[name].length > 0 && narrow[name].every(isInWide));
  });
}

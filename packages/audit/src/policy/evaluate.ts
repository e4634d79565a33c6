import { AUDIT_STAGES } from '@colonnade/contracts';
import type { AuditAttributes, AuditDecision, AuditPolicy, GroupResources, PolicyRule } from './types.ts';

const PUBLISH_RESOURCE = 'events/publish';

/** A bit set in which bit n represents rule n. */
type RuleSet = Int32Array;
/**
 * The index for one attribute. `byValue` has the rules that accept each value, and `anyValue` has those that accept any
 * value.
 */
type AttributeIndex = { byValue: ReadonlyMap<string, RuleSet>; anyValue: RuleSet };

/** Compiles a function that returns the index of the first matching rule, or -1 if none matches. */
export function compileRuleFinder(rules: readonly PolicyRule[]): (attributes: AuditAttributes) => number {
  const matchers = rules.map(compileRule);
  const wordCount = Math.ceil(rules.length / 32);
  const selectRules = (predicate: (rule: PolicyRule) => boolean) => buildRuleSet(wordCount, rules, predicate);
  const indexBy = (getValues: (rule: PolicyRule) => readonly string[]) =>
    buildAttributeIndex(rules, getValues, selectRules);
  const isResourceRule = (rule: PolicyRule) => rule.resources.length > 0 || rule.namespaces.length > 0;
  const resourceRules = selectRules((rule) => isResourceRule(rule) || rule.nonResourceURLs.length === 0);
  const urlRules = selectRules((rule) => !isResourceRule(rule));
  const users = indexBy((rule) => rule.users);
  const groups = indexBy((rule) => rule.userGroups);
  const verbs = indexBy((rule) => rule.verbs);
  const namespaces = indexBy((rule) => rule.namespaces);
  const apiGroups = indexBy(listApiGroups);
  const resources = indexBy(listResources);
  const names = indexBy(listResourceNames);

  return (attributes) => {
    const { user, isResource } = attributes;
    const byKind = isResource ? resourceRules : urlRules;
    const byUser = user === undefined ? users.anyValue : lookUpRules(users, user.name);
    const byVerb = lookUpRules(verbs, attributes.verb);
    const byNamespace = isResource ? lookUpRules(namespaces, attributes.namespace) : namespaces.anyValue;
    const byApiGroup = isResource ? lookUpRules(apiGroups, attributes.apiGroup) : apiGroups.anyValue;
    const byResource = isResource ? lookUpRules(resources, formatResource(attributes)) : resources.anyValue;
    const byName = isResource ? lookUpRules(names, attributes.name) : names.anyValue;
    for (let word = 0; word < wordCount; word += 1) {
      let bits = getWord(byKind, word) & getWord(byUser, word) & getWord(byVerb, word);
      bits &=
        getWord(byNamespace, word) &
        getWord(byApiGroup, word) &
        getWord(byResource, word) &
        getWord(byName, word);
      if (bits !== 0) bits &= getGroupBits(groups, user?.groups ?? [], word);
      for (; bits !== 0; bits &= bits - 1) {
        const rule = word * 32 + 31 - Math.clz32(bits & -bits);
        if (matchers[rule]?.(attributes)) return rule;
      }
    }
    return -1;
  };
}

/** The API groups that a rule matches. Empty means any: the rule lists no resources, or uses the group `*`. */
function listApiGroups(rule: PolicyRule): readonly string[] {
  const groups = rule.resources.map(({ group }) => group);
  return groups.includes('*') ? [] : groups;
}

/** The resources that a rule matches. Empty means any: the rule covers a whole group, or uses a `*`. */
function listResources(rule: PolicyRule): readonly string[] {
  const lists = rule.resources.map(({ resources }) => resources);
  const matchesAny = lists.some((list) => list.length === 0 || list.some((text) => text.includes('*')));
  return matchesAny ? [] : lists.flat();
}

/** The names that a rule matches. Empty means any: at least one of its entries lists no names. */
function listResourceNames(rule: PolicyRule): readonly string[] {
  const lists = rule.resources.map(({ resourceNames }) => resourceNames);
  return lists.some((list) => list.length === 0) ? [] : lists.flat();
}

/** Formats a resource the way policies name it, such as `pillars` or `pillars/reveal`. */
function formatResource({ resource, subresource }: AuditAttributes): string {
  return subresource === '' ? resource : `${resource}/${subresource}`;
}

function buildRuleSet(
  wordCount: number,
  rules: readonly PolicyRule[],
  predicate: (rule: PolicyRule) => boolean,
): RuleSet {
  const ruleSet = new Int32Array(wordCount);
  for (const [index, rule] of rules.entries()) {
    if (predicate(rule)) ruleSet[index >>> 5] = getWord(ruleSet, index >>> 5) | (1 << (index & 31));
  }
  return ruleSet;
}

function buildAttributeIndex(
  rules: readonly PolicyRule[],
  getValues: (rule: PolicyRule) => readonly string[],
  selectRules: (predicate: (rule: PolicyRule) => boolean) => RuleSet,
): AttributeIndex {
  const values = new Set(rules.flatMap(getValues));
  const entries = [...values].map((value) => {
    const acceptsValue = (rule: PolicyRule) =>
      getValues(rule).length === 0 || getValues(rule).includes(value);
    return [value, selectRules(acceptsValue)] as const;
  });
  return { byValue: new Map(entries), anyValue: selectRules((rule) => getValues(rule).length === 0) };
}

function lookUpRules(index: AttributeIndex, value: string): RuleSet {
  return index.byValue.size === 0 ? index.anyValue : (index.byValue.get(value) ?? index.anyValue);
}

/** A rule matches if it lists any one of the user's groups. */
function getGroupBits(index: AttributeIndex, groups: readonly string[], word: number): number {
  let bits = getWord(index.anyValue, word);
  for (const group of groups) bits |= getWord(lookUpRules(index, group), word);
  return bits;
}

function getWord(ruleSet: RuleSet, word: number): number {
  return ruleSet[word] ?? 0;
}

export type PolicyEvaluator = {
  /** The first matching rule wins. If no rule matches, nothing is recorded. */
  evaluate(attributes: AuditAttributes): AuditDecision;
};

/**
 * Compiles a policy. Evaluation first narrows the rules with bit sets of the indexed attributes, 32 rules at a time,
 * and fully matches only the few that remain. Each rule's decision is precomputed to avoid allocating it for every
 * request.
 */
export function compilePolicy(policy: AuditPolicy): PolicyEvaluator {
  const decisions = policy.rules.map((rule) => buildDecision(policy, rule));
  const defaultDecision = buildDecision(policy, undefined);
  const findRule = compileRuleFinder(policy.rules);
  return {
    evaluate(attributes) {
      const rule = findRule(attributes);
      const decision = decisions[rule] ?? defaultDecision;
      if (!decision.dropsPublishes || formatResource(attributes) !== PUBLISH_RESOURCE) return decision;
      // A publish also matches `events`, and the earlier of the two rules wins.
      const eventsRule = findRule({ ...attributes, subresource: '' });
      return decisions[Math.min(rule, eventsRule)] ?? decision;
    },
  };
}

/** Wildcards don't count, so that nobody drops these records without meaning to. */
function dropsPublishes({ level, resources }: PolicyRule): boolean {
  return level === 'None' && resources.some((entry) => entry.resources.includes(PUBLISH_RESOURCE));
}

function buildDecision(policy: AuditPolicy, rule: PolicyRule | undefined): AuditDecision {
  const omitted = new Set([...policy.omitStages, ...(rule?.omitStages ?? [])]);
  return Object.freeze({
    level: rule?.level ?? 'None',
    omitStages: Object.freeze(AUDIT_STAGES.filter((stage) => omitted.has(stage))),
    omitManagedFields: rule?.omitManagedFields ?? policy.omitManagedFields,
    ...(rule && dropsPublishes(rule) && { dropsPublishes: true as const }),
  });
}

type Matcher = (attributes: AuditAttributes) => boolean;

/**
 * Matches the parts of a rule that the index can't decide. The index already covers users, groups, verbs and
 * namespaces.
 */
function compileRule(rule: PolicyRule): Matcher {
  if (rule.resources.length > 0) {
    const entries = rule.resources.map(compileResources);
    return (attributes) => entries.some((matches) => matches(attributes));
  }
  if (rule.namespaces.length > 0 || rule.nonResourceURLs.length === 0) return () => true;
  const urls = rule.nonResourceURLs.map(compileUrl);
  return ({ path }) => urls.some((matches) => matches(path));
}

function compileUrl(spec: string): (path: string) => boolean {
  if (spec === '*') return () => true;
  if (!spec.endsWith('*')) return (path) => path === spec;
  const prefix = spec.slice(0, -1);
  return (path) => path.startsWith(prefix);
}

function compileResources(entry: GroupResources): Matcher {
  const anyGroup = entry.group === '*';
  const isGroup: Matcher = ({ apiGroup }) => anyGroup || apiGroup === entry.group;
  if (entry.resources.length === 0) return isGroup;
  const exactResources = new Set(entry.resources);
  const subresources = new Set(
    entry.resources.filter((resource) => resource.startsWith('*/')).map((resource) => resource.slice(2)),
  );
  const parents = new Set(
    entry.resources.filter((resource) => resource.endsWith('/*')).map((resource) => resource.slice(0, -2)),
  );
  const names = new Set(entry.resourceNames);
  return (attributes) => {
    if (!isGroup(attributes)) return false;
    if (names.size > 0 && !names.has(attributes.name)) return false;
    if (
      exactResources.has('*') ||
      exactResources.has(formatResource(attributes)) ||
      parents.has(attributes.resource)
    )
      return true;
    return attributes.subresource !== '' && subresources.has(attributes.subresource);
  };
}

import { AUDIT_STAGES } from '@colonnade/contracts';
import type { AuditAttributes, AuditDecision, AuditPolicy, GroupResources, PolicyRule } from './types.ts';

const PUBLISHES = 'events/publish';

/** A bit set in which bit n represents rule n. */
type Row = Int32Array;
/**
 * The index for one attribute. `byText` has the rules that accept each value, and `rest` has those that accept any
 * value.
 */
type Column = { byText: ReadonlyMap<string, Row>; rest: Row };

/** Compiles a function that returns the index of the first matching rule, or -1 if none matches. */
export function compileRuleFinder(rules: readonly PolicyRule[]): (attributes: AuditAttributes) => number {
  const matchers = rules.map(compileRule);
  const words = Math.ceil(rules.length / 32);
  const rowOf = (holds: (rule: PolicyRule) => boolean) => createRow(words, rules, holds);
  const columnOf = (texts: (rule: PolicyRule) => readonly string[]) => createColumn(rules, texts, rowOf);
  const isOfResources = (rule: PolicyRule) => rule.resources.length > 0 || rule.namespaces.length > 0;
  const forResources = rowOf((rule) => isOfResources(rule) || rule.nonResourceURLs.length === 0);
  const forUrls = rowOf((rule) => !isOfResources(rule));
  const users = columnOf((rule) => rule.users);
  const groups = columnOf((rule) => rule.userGroups);
  const verbs = columnOf((rule) => rule.verbs);
  const namespaces = columnOf((rule) => rule.namespaces);
  const apiGroups = columnOf(groupsOf);
  const resources = columnOf(resourcesOf);
  const names = columnOf(namesOf);

  return (attributes) => {
    const { user, isResource } = attributes;
    const ofKind = isResource ? forResources : forUrls;
    const ofUser = user === undefined ? users.rest : rowFor(users, user.name);
    const ofVerb = rowFor(verbs, attributes.verb);
    const ofNamespace = isResource ? rowFor(namespaces, attributes.namespace) : namespaces.rest;
    const ofGroup = isResource ? rowFor(apiGroups, attributes.apiGroup) : apiGroups.rest;
    const ofResource = isResource ? rowFor(resources, combined(attributes)) : resources.rest;
    const ofName = isResource ? rowFor(names, attributes.name) : names.rest;
    for (let word = 0; word < words; word += 1) {
      let bits = bit(ofKind, word) & bit(ofUser, word) & bit(ofVerb, word);
      bits &= bit(ofNamespace, word) & bit(ofGroup, word) & bit(ofResource, word) & bit(ofName, word);
      if (bits !== 0) bits &= groupBits(groups, user?.groups ?? [], word);
      for (; bits !== 0; bits &= bits - 1) {
        const rule = word * 32 + 31 - Math.clz32(bits & -bits);
        if (matchers[rule]?.(attributes)) return rule;
      }
    }
    return -1;
  };
}

/** The API groups that a rule matches. Empty means any: the rule lists no resources, or uses the group `*`. */
function groupsOf(rule: PolicyRule): readonly string[] {
  const groups = rule.resources.map(({ group }) => group);
  return groups.includes('*') ? [] : groups;
}

/** The resources that a rule matches. Empty means any: the rule covers a whole group, or uses a `*`. */
function resourcesOf(rule: PolicyRule): readonly string[] {
  const lists = rule.resources.map(({ resources }) => resources);
  const isOpen = lists.some((list) => list.length === 0 || list.some((text) => text.includes('*')));
  return isOpen ? [] : lists.flat();
}

/** The names that a rule matches. Empty means any: at least one of its entries lists no names. */
function namesOf(rule: PolicyRule): readonly string[] {
  const lists = rule.resources.map(({ resourceNames }) => resourceNames);
  return lists.some((list) => list.length === 0) ? [] : lists.flat();
}

/** Formats a resource the way policies name it, such as `pillars` or `pillars/reveal`. */
function combined({ resource, subresource }: AuditAttributes): string {
  return subresource === '' ? resource : `${resource}/${subresource}`;
}

function createRow(words: number, rules: readonly PolicyRule[], holds: (rule: PolicyRule) => boolean): Row {
  const row = new Int32Array(words);
  for (const [n, rule] of rules.entries()) {
    if (holds(rule)) row[n >>> 5] = bit(row, n >>> 5) | (1 << (n & 31));
  }
  return row;
}

function createColumn(
  rules: readonly PolicyRule[],
  textsOf: (rule: PolicyRule) => readonly string[],
  rowOf: (holds: (rule: PolicyRule) => boolean) => Row,
): Column {
  const texts = new Set(rules.flatMap(textsOf));
  const rows = [...texts].map((text) => {
    const asksFor = (rule: PolicyRule) => textsOf(rule).length === 0 || textsOf(rule).includes(text);
    return [text, rowOf(asksFor)] as const;
  });
  return { byText: new Map(rows), rest: rowOf((rule) => textsOf(rule).length === 0) };
}

function rowFor(column: Column, text: string): Row {
  return column.byText.size === 0 ? column.rest : (column.byText.get(text) ?? column.rest);
}

/** A rule matches if it lists any one of the user's groups. */
function groupBits(column: Column, groups: readonly string[], word: number): number {
  let bits = bit(column.rest, word);
  for (const group of groups) bits |= bit(rowFor(column, group), word);
  return bits;
}

function bit(row: Row, word: number): number {
  return row[word] ?? 0;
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
  const decisions = policy.rules.map((rule) => decisionOf(policy, rule));
  const otherwise = decisionOf(policy, undefined);
  const findRule = compileRuleFinder(policy.rules);
  return {
    evaluate(attributes) {
      const rule = findRule(attributes);
      const decision = decisions[rule] ?? otherwise;
      if (!decision.dropsPublishes || combined(attributes) !== PUBLISHES) return decision;
      // A publish also matches `events`, and the earlier of the two rules wins.
      const plain = findRule({ ...attributes, subresource: '' });
      return decisions[Math.min(rule, plain)] ?? decision;
    },
  };
}

/** Wildcards don't count, so that nobody drops these records without meaning to. */
function dropsPublishes({ level, resources }: PolicyRule): boolean {
  return level === 'None' && resources.some((entry) => entry.resources.includes(PUBLISHES));
}

function decisionOf(policy: AuditPolicy, rule: PolicyRule | undefined): AuditDecision {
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
  const whole = new Set(entry.resources);
  const subresources = new Set(entry.resources.filter((r) => r.startsWith('*/')).map((r) => r.slice(2)));
  const parents = new Set(entry.resources.filter((r) => r.endsWith('/*')).map((r) => r.slice(0, -2)));
  const names = new Set(entry.resourceNames);
  return (attributes) => {
    if (!isGroup(attributes)) return false;
    if (names.size > 0 && !names.has(attributes.name)) return false;
    if (whole.has('*') || whole.has(combined(attributes)) || parents.has(attributes.resource)) return true;
    return attributes.subresource !== '' && subresources.has(attributes.subresource);
  };
}

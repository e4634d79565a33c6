// Converts membership rules to readable text, and to and from form drafts.
import type { CollectionRule, LIMITS, RULE_FIELDS, RuleCondition, RuleValue } from '@colonnade/contracts';
import { escapeInvisible, formatName, stringifyOrdered, tryParseJson } from '@colonnade/value/json';

export const MAX_RULE_DEPTH: typeof LIMITS.ruleDepth = 4;
const MAX_CONDITIONS: typeof LIMITS.ruleConditions = 64;

/** A field that a rule can test. `properties` also needs a path to the property. */
export type RuleField = (typeof RULE_FIELDS)[number] | 'properties';
export type RuleOperator = RuleCondition['op'];

/** The fields that a rule can test, each with an example value. */
export const FIELD_EXAMPLES: Record<RuleField, string> = {
  minion_id: 'web-*',
  master: 'salt-east',
  hostname: 'db-*.example',
  'os.name': 'Debian',
  'os.version': '13',
  'os.service_pack': '',
  'os.string': '',
  ips: '192.0.2.*',
  agent_type: 'salt',
  roles: 'database',
  properties: '4, true or a string',
};

export const OPERATOR_LABELS: Record<RuleOperator, string> = {
  glob: 'matches',
  like: 'is like',
  eq: 'is',
  ne: 'is not',
  in: 'is one of',
  gt: 'is above',
  ge: 'is at least',
  lt: 'is below',
  le: 'is at most',
  exists: 'has a value',
  absent: 'has no value',
};

/** `stored` is kept until the user edits the condition, so that a rule is saved exactly as it was read. */
export type ConditionDraft = {
  field: RuleField;
  path: string;
  op: RuleOperator;
  text: string;
  stored?: RuleCondition;
};
/** `none` is stored as a `not` around an `any` or around a single part. */
export type GroupDraft = { join: 'all' | 'any' | 'none'; parts: readonly RuleDraft[] };
export type RuleDraft = ConditionDraft | GroupDraft;

export const NEW_CONDITION: ConditionDraft = { field: 'minion_id', path: '', op: 'glob', text: '' };

/** Describes a rule, for example as `os.name is Debian and (hostname matches db-* or roles is database)`. */
export function describeRule(rule: CollectionRule, isInner = false): string {
  if ('field' in rule) {
    const format = isComparison(rule.op) ? String : formatRuleValue;
    const values = listValues(rule).map((value) => formatName(format(value)));
    return `${escapeInvisible(rule.field)} ${OPERATOR_LABELS[rule.op]} ${values.join(', ')}`.trimEnd();
  }
  if ('not' in rule) return `not (${describeRule(rule.not)})`;
  const subrules = 'all' in rule ? rule.all : rule.any;
  const separator = 'all' in rule ? ' and ' : ' or ';
  const text = subrules.map((part) => describeRule(part, true)).join(separator);
  return isInner && subrules.length > 1 ? `(${text})` : text;
}

/** The form always has a top-level group, even for one condition or none. */
export function toRuleDraft(rule: CollectionRule | undefined): GroupDraft {
  const draft = rule === undefined ? NEW_CONDITION : toDraftNode(rule);
  return 'join' in draft ? draft : { join: 'all', parts: [draft] };
}

function toDraftNode(rule: CollectionRule): RuleDraft {
  if ('all' in rule) return { join: 'all', parts: rule.all.map(toDraftNode) };
  if ('any' in rule) return { join: 'any', parts: rule.any.map(toDraftNode) };
  if ('not' in rule)
    return { join: 'none', parts: ('any' in rule.not ? rule.not.any : [rule.not]).map(toDraftNode) };
  const [, path] = /^properties\.(.*)$/su.exec(rule.field) ?? [];
  const field = path === undefined ? (rule.field as RuleField) : 'properties';
  const text = listValues(rule).map(isTyped({ field, op: rule.op }) ? formatRuleValue : String);
  return { field, path: path ?? '', op: rule.op, text: text.join('\n'), stored: rule };
}

/** Returns the draft's rule, or its first validation error. A draft without conditions has neither. */
export function parseRuleDraft(draft: GroupDraft): { rule?: CollectionRule; problem?: string } {
  const conditions = listConditions(draft);
  if (conditions.length > MAX_CONDITIONS)
    return { problem: `A rule can have at most ${MAX_CONDITIONS} conditions.` };
  const problem = conditions.map(findProblem).find((candidate) => candidate !== undefined);
  if (problem !== undefined) return { problem };
  if (conditions.length === 0) return {};
  const rule = toRule(draft);
  return getDepth(rule) > MAX_RULE_DEPTH
    ? { problem: `A rule can have at most ${MAX_RULE_DEPTH} levels.` }
    : { rule };
}

function getDepth(rule: CollectionRule): number {
  if ('field' in rule) return 1;
  if ('not' in rule) return 1 + getDepth(rule.not);
  return 1 + Math.max(...('all' in rule ? rule.all : rule.any).map(getDepth));
}

function isComparison(op: RuleOperator): boolean {
  return op === 'gt' || op === 'ge' || op === 'lt' || op === 'le';
}

export function takesPattern(op: RuleOperator): op is 'glob' | 'like' {
  return op === 'glob' || op === 'like';
}

export function takesValue(op: RuleOperator): boolean {
  return op !== 'exists' && op !== 'absent';
}

/** Whether a rule relies on what minions report about themselves. */
export function usesInventory(draft: GroupDraft): boolean {
  return listConditions(draft).some(({ field }) => field !== 'minion_id' && field !== 'master');
}

function listConditions(draft: RuleDraft): ConditionDraft[] {
  return 'join' in draft ? draft.parts.flatMap(listConditions) : [draft];
}

function findProblem({ field, path, op, text, stored }: ConditionDraft): string | undefined {
  if (stored !== undefined) return undefined;
  if (field === 'properties' && !/^[^.]{1,128}(?:\.[^.]{1,128}){0,7}$/u.test(path.trim()))
    return 'Name the property, such as rack.row. Its path can have at most eight parts.';
  const count = splitLines(text).length;
  if (takesValue(op) && count === 0)
    return `Enter ${takesPattern(op) ? 'a pattern' : 'a value'} for ${field}.`;
  if (isComparison(op) && !/^(?:-\d+|\d+(?:\.\d+)*)$/u.test(text.trim()))
    return `Enter an integer or a version for ${field}, such as 13 or 22.04.`;
  if (op === 'in' && count > MAX_CONDITIONS) return `A condition can have at most ${MAX_CONDITIONS} values.`;
  return undefined;
}

/** A group with a single part collapses to that part. */
function toRule(draft: RuleDraft): CollectionRule {
  if (!('join' in draft)) return draft.stored ?? toCondition(draft);
  const subrules = draft.parts.map(toRule);
  const group = draft.join === 'all' ? { all: subrules } : { any: subrules };
  const rule = subrules.length === 1 ? (subrules[0] as CollectionRule) : group;
  return draft.join === 'none' ? { not: rule } : rule;
}

function toCondition(draft: ConditionDraft): RuleCondition {
  const { op, text } = draft;
  const field = draft.field === 'properties' ? `properties.${draft.path.trim()}` : draft.field;
  const parseLine = (line: string) => (isTyped(draft) ? parseRuleValue(line) : line);
  if (takesPattern(op)) return { field, op, pattern: text.trim() };
  if (op === 'in') return { field, op, values: splitLines(text).map(parseLine) };
  if (op === 'exists' || op === 'absent') return { field, op };
  if (!isComparison(op)) return { field, op, value: parseLine(text.trim()) };
  return { field, op, value: text.includes('.') ? text.trim() : parseRuleValue(text.trim()) };
}

/** Only a property can be a number or a boolean. An OS version such as `13` is a string. */
function isTyped({ field, op }: Pick<ConditionDraft, 'field' | 'op'>): boolean {
  return field === 'properties' && !takesPattern(op) && !isComparison(op);
}

function splitLines(text: string): string[] {
  return text
    .split('\n')
    .map((line) => line.trim())
    .filter(Boolean);
}

function listValues(condition: RuleCondition): readonly RuleValue[] {
  if ('values' in condition) return condition.values;
  if ('pattern' in condition) return [condition.pattern];
  return 'value' in condition ? [condition.value] : [];
}

/** Parses a number, boolean or quoted string as JSON, and takes anything else literally. */
function parseRuleValue(text: string): RuleValue {
  const value = tryParseJson(text)?.value;
  return value === undefined || typeof value === 'object' ? text : value;
}

function formatRuleValue(value: RuleValue): string {
  const isPlain = typeof value === 'string' && /^[^,]+$/u.test(value) && parseRuleValue(value) === value;
  return isPlain ? value : stringifyOrdered(value);
}

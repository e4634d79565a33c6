import { type DefinitionKind, getDefinitionKind, REQUIRED_FIELD_BY_KIND } from '@colonnade/policies/kinds';
import { isMapping, type Value } from '@colonnade/value/json';
import { formatCount } from './format.ts';
import { formatShortValue, type ValueHolder } from './values.ts';

const RUN_MODE_LABELS: Record<string, string> = {
  one: 'runs one directive',
  many: 'runs each directive',
  merged: 'merges its directives',
};

/** `summary` is undefined until the value is loaded. */
export type PolicyDefinitionSummary = { kind: DefinitionKind; id: string; summary?: string };

/** Returns the rule, directive or technique that a pillar defines, or undefined for an ordinary pillar. */
export function toPolicyDefinitionSummary(
  name: string,
  { value, is_secret }: ValueHolder = {},
): PolicyDefinitionSummary | undefined {
  const kind = getDefinitionKind(name);
  if (kind === undefined || is_secret) return undefined;
  const id = name.slice(kind.length + 1);
  if (id === '') return undefined;
  if (value === undefined) return { kind, id };
  if (!isMapping(value) || value[REQUIRED_FIELD_BY_KIND[kind]] === undefined) return undefined;
  const facts = [
    value.enabled === false && 'disabled',
    describeMainField(kind, value[REQUIRED_FIELD_BY_KIND[kind]]),
    value.priority !== undefined && `priority ${formatValue(value.priority)}`,
    isMapping(value.parameters) &&
      kind === 'directive' &&
      formatCount(Object.keys(value.parameters).length, 'parameter'),
  ];
  const title = typeof value.name === 'string' ? `${value.name}: ` : '';
  return { kind, id, summary: title + facts.filter(Boolean).join(', ') };
}

function formatValue(value: Value | undefined): string {
  return formatShortValue({ value });
}

function describeMainField(kind: DefinitionKind, field: Value | undefined): string {
  if (Array.isArray(field)) return `applies ${field.map(formatValue).join(', ') || 'no directive'}`;
  return kind === 'technique' ? (RUN_MODE_LABELS[formatValue(field)] ?? '') : `uses ${formatValue(field)}`;
}

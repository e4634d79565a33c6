import { type Kind, kindOf, MAIN_FIELD } from '@colonnade/policies/kinds';
import { isMapping, type Value } from '@colonnade/value/json';
import { formatCount } from './format.ts';
import { type Holder, showBriefly } from './values.ts';

const RUN_MODE_LABELS: Record<string, string> = {
  one: 'runs one directive',
  many: 'runs each directive',
  merged: 'merges its directives',
};

/** `summary` is undefined until the value is loaded. */
export type Definition = { kind: Kind; id: string; summary?: string };

/** Returns the rule, directive or technique that a pillar defines, or undefined for an ordinary pillar. */
export function definitionOf(name: string, { value, is_secret }: Holder = {}): Definition | undefined {
  const kind = kindOf(name);
  if (kind === undefined || is_secret) return undefined;
  const id = name.slice(kind.length + 1);
  if (id === '') return undefined;
  if (value === undefined) return { kind, id };
  if (!isMapping(value) || value[MAIN_FIELD[kind]] === undefined) return undefined;
  const facts = [
    value.enabled === false && 'disabled',
    describeMainField(kind, value[MAIN_FIELD[kind]]),
    value.priority !== undefined && `priority ${formatValue(value.priority)}`,
    isMapping(value.parameters) &&
      kind === 'directive' &&
      formatCount(Object.keys(value.parameters).length, 'parameter'),
  ];
  const title = typeof value.name === 'string' ? `${value.name}: ` : '';
  return { kind, id, summary: title + facts.filter(Boolean).join(', ') };
}

function formatValue(value: Value | undefined): string {
  return showBriefly({ value });
}

function describeMainField(kind: Kind, field: Value | undefined): string {
  if (Array.isArray(field)) return `applies ${field.map(formatValue).join(', ') || 'no directive'}`;
  return kind === 'technique' ? (RUN_MODE_LABELS[formatValue(field)] ?? '') : `uses ${formatValue(field)}`;
}

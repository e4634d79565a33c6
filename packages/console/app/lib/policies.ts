import type { Value } from '@colonnade/value/json';
import { formatCount } from './format.ts';
import { type Holder, isMapping, showBriefly } from './values.ts';

/** The field that a definition of each kind must have. Without it, the pillar is an ordinary key. */
const MAIN_FIELD = { rule: 'directives', directive: 'technique', technique: 'instances' } as const;
const RUNS: Record<string, string> = {
  one: 'runs one directive',
  many: 'runs each directive',
  merged: 'merges its directives',
};

/** `summary` is undefined while the value is not known. */
export type Definition = { kind: keyof typeof MAIN_FIELD; id: string; summary?: string };

/** The rule, directive or technique that a pillar defines. Undefined for an ordinary key. */
export function definitionOf(name: string, { value, is_secret }: Holder = {}): Definition | undefined {
  const [, prefix, id = ''] = /^(rule|directive|technique)\/(.+)/u.exec(name) ?? [];
  if (prefix === undefined || is_secret) return undefined;
  const kind = prefix as Definition['kind'];
  if (value === undefined) return { kind, id };
  if (!isMapping(value) || value[MAIN_FIELD[kind]] === undefined) return undefined;
  const facts = [
    value.enabled === false && 'disabled',
    describeMainField(kind, value[MAIN_FIELD[kind]]),
    value.priority !== undefined && `priority ${show(value.priority)}`,
    isMapping(value.parameters) &&
      kind === 'directive' &&
      formatCount(Object.keys(value.parameters).length, 'parameter'),
  ];
  const title = typeof value.name === 'string' ? `${value.name}: ` : '';
  return { kind, id, summary: title + facts.filter(Boolean).join(', ') };
}

function show(value: Value | undefined): string {
  return showBriefly({ value });
}

function describeMainField(kind: Definition['kind'], field: Value | undefined): string {
  if (Array.isArray(field)) return `applies ${field.map(show).join(', ') || 'no directive'}`;
  return kind === 'technique' ? (RUNS[show(field)] ?? '') : `uses ${show(field)}`;
}

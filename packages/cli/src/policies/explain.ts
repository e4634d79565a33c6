import type { Value, ValueObject } from '@colonnade/value';
import { asList, asObject, textOf } from '../terminal/answers.ts';

const EXTREMES: Readonly<Record<string, string>> = { 0: ' (highest)', 10: ' (lowest)' };

/** The lines of an explanation about policies; none for a minion without rules. */
export function policyLines({ policies }: ValueObject): string[] {
  if (policies === undefined) return [];
  const { order, ignored } = asObject(policies);
  return [
    '',
    'policies, in the order in which they run',
    ...asList(order).map(asObject).flatMap(linesOfPolicy),
    ...asList(ignored)
      .map(asObject)
      .map(({ name, reason }) => `ignored ${textOf(name)}: ${textOf(reason)}`),
  ];
}

function linesOfPolicy({ technique, instances, error, directives, discarded }: ValueObject, at: number) {
  const what =
    error === undefined ? `${textOf(technique)} (${textOf(instances)})` : `fails: ${textOf(error)}`;
  return [
    `${at + 1}. ${what}`,
    ...asList(directives).map((use) => `   ${useText(use)}`),
    ...asList(discarded).map((use) => `   discarded ${useText(use)}: ${textOf(asObject(use).reason)}`),
  ];
}

function useText(use: Value): string {
  const { rule, rule_name, directive, directive_name, priority } = asObject(use);
  const rank =
    priority === undefined ? '' : `, priority ${textOf(priority)}${EXTREMES[textOf(priority)] ?? ''}`;
  return `${textOf(rule)}/${textOf(directive)} "${textOf(rule_name)}" > "${textOf(directive_name)}"${rank}`;
}

/** Which generation a minion is on, and what waits; none if the answer does not say. */
export function generationLines({ generation }: ValueObject): string[] {
  if (generation === undefined) return [];
  const { id, waiting, reason, error } = asObject(generation);
  if (error !== undefined) return [`its generation is unknown: ${textOf(error)}`];
  const waits = asList(waiting).length === 0 ? 'nothing waits' : `not accepted yet: ${textOf(waiting)}`;
  return [`on generation ${textOf(id)}; ${waits}${reason === undefined ? '' : ` (${textOf(reason)})`}`];
}

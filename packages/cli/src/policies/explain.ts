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

import type { OperationResponse } from '@colonnade/api-client';
import { LOOKUP_DIGEST_KEY } from '@colonnade/contracts';
import { formatValue } from '../terminal/results.ts';

type Explanation = OperationResponse<'GET /explain'>;
type Policy = NonNullable<Explanation['policies']>['order'][number];

const PRIORITY_LABELS: Readonly<Record<string, string>> = { 0: ' (highest)', 10: ' (lowest)' };

/** Formats the policy section of an explanation, which is empty for a minion without rules. */
export function formatPolicyLines({ policies }: Explanation): string[] {
  if (policies === undefined) return [];
  return [
    '',
    'policies, in the order in which they run',
    ...policies.order.flatMap(formatPolicy),
    ...policies.ignored.map(({ name, reason }) => `ignored ${name}: ${reason}`),
  ];
}

function formatPolicy(
  { technique, instances, error, directives, discarded }: Policy,
  index: number,
): string[] {
  const heading =
    error === undefined ? `${formatValue(technique)} (${formatValue(instances)})` : `fails: ${error}`;
  return [
    `${index + 1}. ${heading}`,
    ...directives.map((directive) => `   ${formatDirective(directive)}`),
    ...discarded.map((directive) => `   discarded ${formatDirective(directive)}: ${directive.reason}`),
  ];
}

function formatDirective({
  rule,
  rule_name,
  directive,
  directive_name,
  priority,
}: Policy['directives'][number]): string {
  const rank =
    priority === undefined ? '' : `, priority ${priority}${PRIORITY_LABELS[String(priority)] ?? ''}`;
  return `${rule}/${formatValue(directive)} "${formatValue(rule_name)}" > "${formatValue(directive_name)}"${rank}`;
}

/** Describes the minion's current generation and any pending changes, if the response includes them. */
export function formatGenerationLines({ generation }: Pick<Explanation, 'generation'>): string[] {
  if (generation === undefined) return [];
  if ('error' in generation) return [`its generation is unknown: ${generation.error}`];
  const { id, waiting, withheld, reason } = generation;
  const pillars = waiting.filter((name) => name !== LOOKUP_DIGEST_KEY);
  const pending = [
    pillars.length > 0 && `not accepted yet: ${formatValue(pillars)}`,
    withheld && 'changes to pillars that are not shown here have not been accepted yet',
    pillars.length < waiting.length && 'lookups already get the current colonnade_secret/ values',
  ];
  const pendingText = pending.filter(Boolean).join('; ') || 'nothing pending';
  return [
    `on generation ${formatValue(id)}; ${pendingText}${reason === undefined ? '' : ` (${formatValue(reason)})`}`,
  ];
}

import { listProblemDefinitions, type ProblemDefinition } from '../../packages/health/src/index.ts';

const GENERATED_MARKER = '  # "npm run generate" writes the rest, from packages/health/src/checks.\n';

/** Appends each health check's alert to the handwritten rules. */
export function withHealthAlerts(rules: string): string {
  const [handwritten = ''] = rules.split(GENERATED_MARKER);
  const added = listProblemDefinitions().map(formatAlertRule);
  return `${handwritten}${GENERATED_MARKER}  - name: colonnade-health\n    rules:\n${added.join('')}`;
}

function formatAlertRule({ name, alert, summary, rule }: ProblemDefinition): string {
  const condition =
    rule?.expr ?? `max by (about) (colonnade_health_problem{check="${name}"})\n        for: 2m`;
  return `      - alert: ${alert}
        expr: ${condition}
        labels: { severity: ${rule?.severity ?? "'{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}'"} }
        annotations:
          summary: ${JSON.stringify(summary.replace('@', `{{ $labels.${rule?.label ?? 'about'} }}`))}
          runbook: docs/reference/health.md#${alert.toLowerCase()}
`;
}

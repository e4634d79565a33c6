import { HEALTH_CHECKS, type HealthCheck } from '../../packages/contracts/src/health/checks.ts';

const MARK = '  # "npm run generate" writes the rest, from packages/contracts/src/health/checks.ts.\n';

/** Appends each health check's alert to the handwritten rules. */
export function withHealthAlerts(rules: string): string {
  const [written = ''] = rules.split(MARK);
  const added = Object.entries<HealthCheck>(HEALTH_CHECKS).map(([name, check]) => ruleOf(name, check));
  return `${written}${MARK}  - name: colonnade-health\n    rules:\n${added.join('')}`;
}

function ruleOf(name: string, { alert, summary, rule }: HealthCheck): string {
  const condition =
    rule?.expr ?? `max by (about) (colonnade_health_problem{check="${name}"})\n        for: 2m`;
  return `      - alert: ${alert}
        expr: ${condition}
        labels: { severity: ${rule?.severity ?? "'{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}'"} }
        annotations:
          summary: ${JSON.stringify(summary.replace('@', `{{ $labels.${rule?.label ?? 'about'} }}`))}
          runbook: ${rule?.runbook ?? 'docs/reference/health.md'}
`;
}

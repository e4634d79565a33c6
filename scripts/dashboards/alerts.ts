import { HEALTH_CHECKS } from '../../packages/contracts/src/health-checks.ts';

const MARK = '  # "npm run generate" writes the rest, from packages/contracts/src/health-checks.ts.\n';

/** Appends an alert rule for each health check that has no handwritten one. */
export function withHealthAlerts(rules: string): string {
  const [written = ''] = rules.split(MARK);
  const added = Object.entries(HEALTH_CHECKS)
    .filter(([, { alert }]) => !written.includes(`- alert: ${alert}\n`))
    .map(
      ([check, { alert, summary }]) => `      - alert: ${alert}
        expr: max by (about) (colonnade_health_problem{check="${check}"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "${summary.replace('@', '{{ $labels.about }}')}"
          runbook: docs/operate/monitoring.md#what-health-checks
`,
    );
  return `${written}${MARK}  - name: colonnade-health\n    rules:\n${added.join('')}`;
}

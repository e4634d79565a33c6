// Writes the Grafana dashboards and the health alert rules in infra/monitoring.
import { readFile, writeFile } from 'node:fs/promises';
import { withHealthAlerts } from './dashboards/alerts.ts';
import { renderDashboard } from './dashboards/grafana.ts';
import { DASHBOARDS } from './dashboards/panels.ts';

for (const [name, panels] of Object.entries(DASHBOARDS)) {
  await writeFile(
    new URL(`../infra/monitoring/${name}.generated.json`, import.meta.url),
    renderDashboard(name, panels),
  );
}

const alerts = new URL('../infra/monitoring/alerts.yaml', import.meta.url);
await writeFile(alerts, withHealthAlerts(await readFile(alerts, 'utf8')));

// Writes the Grafana dashboards in infra/monitoring.
import { writeFile } from 'node:fs/promises';
import { dashboardText } from './dashboards/grafana.ts';
import { DASHBOARDS } from './dashboards/panels.ts';

for (const [name, panels] of Object.entries(DASHBOARDS)) {
  await writeFile(
    new URL(`../infra/monitoring/${name}.generated.json`, import.meta.url),
    dashboardText(name, panels),
  );
}

/** A chart with one line for each value of the label `by`. `unit` is a Grafana unit ID. */
export type Panel = { title: string; unit: string; expr: string; by: string };

const datasource = { type: 'prometheus', uid: '$datasource' };
/** Grafana's grid has 24 columns. */
const [WIDTH, HEIGHT, IN_A_ROW] = [8, 8, 3];

/** Charts a counter's rate per second, with one line for each value of a label. */
export function rate(title: string, counter: string, by: string): Panel {
  return { title, unit: 'ops', by, expr: `sum by (${by}) (rate(${counter}[$__rate_interval]))` };
}

/** Charts the 99th percentile of a histogram in seconds, with one line for each value of a label. */
export function p99(title: string, histogram: string, by: string): Panel {
  const expr = `histogram_quantile(0.99, sum by (le, ${by}) (rate(${histogram}_bucket[$__rate_interval])))`;
  return { title: `${title}, p99`, unit: 's', by, expr };
}

/** Charts a gauge's maximum across replicas, with one line for each value of a label. */
export function highest(title: string, gauge: string, by: string, unit: string): Panel {
  return { title, unit, by, expr: `max by (${by}) (${gauge})` };
}

/** Builds the JSON file that Grafana imports. */
export function dashboardText(name: string, panels: readonly Panel[]): string {
  const dashboard = {
    uid: `colonnade-${name}`,
    title: `Colonnade: ${name}`,
    tags: ['colonnade'],
    schemaVersion: 39,
    refresh: '30s',
    time: { from: 'now-3h', to: 'now' },
    graphTooltip: 1,
    links: [{ type: 'dashboards', tags: ['colonnade'], keepTime: true, includeVars: true }],
    templating: {
      list: [{ name: 'datasource', label: 'Prometheus', type: 'datasource', query: 'prometheus' }],
    },
    panels: panels.map(({ title, unit, expr, by }, index) => ({
      id: index + 1,
      type: 'timeseries',
      title,
      datasource,
      gridPos: {
        x: (index % IN_A_ROW) * WIDTH,
        y: Math.floor(index / IN_A_ROW) * HEIGHT,
        w: WIDTH,
        h: HEIGHT,
      },
      fieldConfig: { defaults: { unit, min: 0, custom: { fillOpacity: 10 } }, overrides: [] },
      targets: [{ refId: 'A', datasource, expr, legendFormat: `{{${by}}}` }],
    })),
  };
  return `${JSON.stringify(dashboard, undefined, 2)}\n`;
}

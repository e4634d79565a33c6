/** A chart with one line for each value of the label `groupBy`. `unit` is a Grafana unit ID. */
export type Panel = {
  title: string;
  unit: string;
  expr: string;
  groupBy: string;
  description?: string;
  /** Starts a row with this heading. */
  row?: string;
  /** Shows the current value instead of a chart. It is green until it reaches the value of another color. */
  colors?: { yellow?: number; orange?: number; red?: number };
  /** The text to show while there is no series. */
  noValue?: string;
};

const datasource = { type: 'prometheus', uid: '$datasource' };
const COLUMNS = 24;

/** Charts a counter's rate per second, with one line for each value of a label. */
export function buildRatePanel(title: string, counter: string, groupBy: string): Panel {
  return {
    title,
    unit: 'ops',
    groupBy,
    expr: `sum by (${groupBy}) (rate(${counter}[$__rate_interval]))`,
  };
}

/** Charts the 99th percentile of a histogram in seconds, with one line for each value of a label. */
export function buildP99Panel(title: string, histogram: string, groupBy: string): Panel {
  const expr = `histogram_quantile(0.99, sum by (le, ${groupBy}) (rate(${histogram}_bucket[$__rate_interval])))`;
  return { title: `${title}, p99`, unit: 's', groupBy, expr };
}

/** Charts a gauge's maximum across replicas, with one line for each value of a label. */
export function buildMaxPanel(title: string, gauge: string, groupBy: string, unit: string): Panel {
  return { title, unit, groupBy, expr: `max by (${groupBy}) (${gauge})` };
}

/** Builds the JSON file that Grafana imports. */
export function renderDashboard(name: string, panels: readonly Panel[]): string {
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
    panels: layOutPanels(panels).map((panel, index) => ({ id: index + 1, ...panel })),
  };
  return `${JSON.stringify(dashboard, undefined, 2)}\n`;
}

function layOutPanels(panels: readonly Panel[]): object[] {
  const placed: object[] = [];
  let x = 0;
  let y = 0;
  let bottom = 0;
  for (const panel of panels) {
    const size = panel.colors ? 4 : 8;
    if (panel.row !== undefined) {
      placed.push({ type: 'row', title: panel.row, gridPos: { x: 0, y: bottom, w: COLUMNS, h: 1 } });
      bottom += 1;
    }
    if (panel.row !== undefined || x + size > COLUMNS) {
      x = 0;
      y = bottom;
    }
    placed.push({ ...renderPanel(panel), gridPos: { x, y, w: size, h: size } });
    x += size;
    bottom = Math.max(bottom, y + size);
  }
  return placed;
}

function renderPanel({ title, description, unit, expr, groupBy, colors, noValue }: Panel): object {
  const steps = Object.entries({ green: null, ...colors }).map(([color, value]) => ({ color, value }));
  const style = colors ? { thresholds: { mode: 'absolute', steps } } : { custom: { fillOpacity: 10 } };
  return {
    type: colors ? 'stat' : 'timeseries',
    title,
    description,
    datasource,
    fieldConfig: { defaults: { unit, min: 0, noValue, ...style }, overrides: [] },
    targets: [
      { refId: 'A', datasource, expr, ...(colors ? { instant: true } : { legendFormat: `{{${groupBy}}}` }) },
    ],
  };
}

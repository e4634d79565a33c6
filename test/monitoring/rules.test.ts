import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { findOnPath } from '@colonnade/embedded/servers';
import { listProblemDefinitions } from '@colonnade/health';
import { tempDir } from '@colonnade/test-support/temp';
import { withHealthAlerts } from '../../scripts/dashboards/alerts.ts';
import { renderDashboard } from '../../scripts/dashboards/grafana.ts';
import { DASHBOARDS } from '../../scripts/dashboards/panels.ts';

const root = path.join(import.meta.dirname, '../..');
const read = (file: string): string => readFileSync(path.join(root, file), 'utf8');
const findCaptures = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map((match) => match[1] ?? '');
const alerts = read('infra/monitoring/alerts.yaml').split('- alert: ').slice(1);
const queries = Object.values(DASHBOARDS).flatMap((panels) => panels.map(({ expr }) => expr));

test('every metric and label that an alert or a dashboard names exists', () => {
  const reference = read('docs/reference/metrics.md').split('\n');
  for (const text of [...alerts, ...queries]) {
    const labels = findCaptures(text, /(?:\{|\$labels\.|by \((?:le, )?)(\w+)/gu).filter(
      (label) => !['instance', 'service', 'job'].includes(label),
    );
    for (const metric of findCaptures(text, /(colonnade_\w+?)(?:_bucket)?\b/gu)) {
      const row = reference.find((line) => line.startsWith(`| \`${metric}\``));
      assert.ok(row, `there is no ${metric}`);
      // A metric that only suppresses an alert contributes none of its labels.
      if (text.includes(`ignoring (type) ${metric}`)) continue;
      // Nor does one that only supplies a zero.
      if (text.includes(`or 0 * max(${metric}`)) continue;
      for (const label of labels) assert.ok(row.includes(`\`${label}\``), `${metric} has no label ${label}`);
    }
  }
});

test('each alert names a section of the manual', () => {
  assert.ok(alerts.length > 0);
  for (const alert of alerts) {
    const [, page, anchor] = /runbook: ([^#\s]+)(?:#(\S+))?/u.exec(alert) ?? [];
    assert.ok(page && anchor, alert);
    const anchors = findCaptures(read(page), /^#+ (.+)$/gmu).map((title) =>
      title
        .toLowerCase()
        .replace(/[^\w -]/gu, '')
        .replaceAll(' ', '-'),
    );
    assert.ok(anchors.includes(anchor), `${page} has no #${anchor}`);
  }
});

test('each handwritten alert names the health check that covers it, or says that none does', () => {
  const generated = listProblemDefinitions().map(({ alert }) => `${alert}\n`);
  for (const alert of alerts.filter((text) => !generated.some((name) => text.startsWith(name)))) {
    const [, check = ''] = /^ +check: (\w+)$/mu.exec(alert) ?? [];
    assert.ok(check === 'none' || listProblemDefinitions().some(({ name }) => name === check), alert);
  }
});

test('the overview starts with the current health, and then shows events by service', () => {
  const text = read('infra/monitoring/overview.generated.json');
  assert.match(
    text,
    /"stat".*health_problem.*events_published.*events_refused.*events_delivered.*events_dead/su,
  );
});

test('the dashboards match the output of npm run generate', () => {
  for (const [name, panels] of Object.entries(DASHBOARDS)) {
    assert.equal(read(`infra/monitoring/${name}.generated.json`), renderDashboard(name, panels));
  }
});

test('each health check has an alert that links to its own remedy', () => {
  const rules = read('infra/monitoring/alerts.yaml');
  assert.equal(rules, withHealthAlerts(rules), 'run npm run generate');
  const sections = read('docs/reference/health.md').split('\n## ');
  for (const { name: check, alert, remedy } of listProblemDefinitions()) {
    const isAboutAlert = (text: string) => text.startsWith(`${alert}\n`);
    assert.ok(alerts.find(isAboutAlert)?.includes(`health.md#${alert.toLowerCase()}\n`), alert);
    const section = sections.find(isAboutAlert) ?? '';
    assert.ok(section.includes(`\`${check}\` fails when`) && section.includes(remedy), check);
  }
});

const skip =
  findOnPath('promtool', process.env).length === 0 && 'install promtool, which comes with Prometheus';

test('Prometheus accepts every rule and query, and alerts fire when they should', { skip }, async () => {
  await using dir = await tempDir('rules');
  const file = path.join(dir.path, 'queries.json');
  const rules = queries.map((query, i) => ({
    record: `query_${i}`,
    expr: query.replaceAll('$__rate_interval', '1m'),
  }));
  writeFileSync(file, JSON.stringify({ groups: [{ name: 'dashboards', rules }] }));
  const run = (...args: string[]) => execFileSync('promtool', args, { cwd: root, encoding: 'utf8' });
  assert.match(
    run('check', 'rules', 'infra/monitoring/alerts.yaml', file),
    new RegExp(`${alerts.length} rules found.*${rules.length} rules found`, 'su'),
  );
  assert.match(run('test', 'rules', 'test/monitoring/alerts.test.yaml'), /SUCCESS/u);
});

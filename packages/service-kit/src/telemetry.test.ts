import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLogger, createMetrics } from './telemetry.ts';

test('redacts secret fields at every supported depth', () => {
  const lines: string[] = [];
  const logger = createLogger({
    service: 'x',
    level: 'info',
    destination: { write: (line: string) => void lines.push(line) },
  });
  logger.info({ value: 'S3CRET', a: { token: 'S3CRET', b: { password: 'S3CRET' } }, count: 5n }, 'constant');
  logger.error({ err: new Error('outer', { cause: new Error('inner') }) }, 'failed');
  assert.ok(!lines.join('').includes('S3CRET'), lines[0]);
  assert.match(lines[0] ?? '', /"msg":"constant"/u);
  assert.match(lines[1] ?? '', /"inner"/u);
});

test("the first scrape has the event loop's lag, and the CPU time that was used before it", async () => {
  const metrics = createMetrics('x');
  const { user, system } = process.cpuUsage();
  for (const text of await Promise.all([metrics.render(), metrics.render()]))
    assert.ok(parseSample(text, 'process_cpu_seconds_total') >= (user + system) / 1e6, text);
  assert.ok(parseSample(await createMetrics('x').render(), 'nodejs_eventloop_lag_mean_seconds') > 0);
});

function parseSample(text: string, name: string): number {
  return Number(new RegExp(`^${name}\\{.*\\} (.+)$`, 'mu').exec(text)?.[1]);
}

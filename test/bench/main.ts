// `npm run bench` measures each figure and its baseline in the same run. It is not a test, so a slow result never makes
// it fail.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { ColonnadeError } from '@colonnade/contracts';
import type { BenchFigure, BenchRow } from './figure.ts';
import { ageFigure } from './figures/age.ts';
import { auditFileFigure } from './figures/audit-file.ts';
import { auditHttpFigure } from './figures/audit-http.ts';
import { auditMemoryFigure } from './figures/audit-memory.ts';
import { auditPolicyFigure } from './figures/audit-policy.ts';
import { auditSearchFigure } from './figures/audit-search.ts';
import { backupFigure } from './figures/backup.ts';
import { capacityFigure } from './figures/capacity.ts';
import { cliFigure } from './figures/cli.ts';
import { companyFigure } from './figures/company.ts';
import { consoleFigure } from './figures/console.ts';
import { effectsFigure } from './figures/effects.ts';
import { eventCostsFigure } from './figures/event-costs.ts';
import { eventDelayFigure } from './figures/event-delay.ts';
import { eventsFigure } from './figures/events.ts';
import { failingEventsFigure } from './figures/failing-events.ts';
import { generationsFigure } from './figures/generations.ts';
import { heapFigure } from './figures/heap.ts';
import { hooksFigure } from './figures/hooks.ts';
import { identityFigure } from './figures/identity.ts';
import { importFigure } from './figures/import.ts';
import { largeEstateFigure } from './figures/large-estate.ts';
import { lookupsFigure } from './figures/lookups.ts';
import { mergeFigure } from './figures/merge.ts';
import { openFigure } from './figures/open.ts';
import { outlinesFigure } from './figures/outlines.ts';
import { peersFigure } from './figures/peers.ts';
import { planFigure } from './figures/plan.ts';
import { policiesFigure } from './figures/policies.ts';
import { realShapeFigure } from './figures/real-shape.ts';
import { renderFigure } from './figures/render.ts';
import { rewrapFigure } from './figures/rewrap.ts';
import { rotationFigure } from './figures/rotation.ts';
import { saltExportFigure } from './figures/salt-export.ts';
import { scaleFigure } from './figures/scale.ts';
import { servicePillarsFigure } from './figures/service-pillars.ts';
import { sizeFigure } from './figures/size.ts';
import { startFigure } from './figures/start.ts';
import { stormFigure } from './figures/storm.ts';
import { teamsFigure } from './figures/teams.ts';
import { tlsFigure } from './figures/tls.ts';
import { widthFigure } from './figures/width.ts';
import { widthMongoFigure } from './figures/width-mongo.ts';
import { writesFigure } from './figures/writes.ts';
import { describeMachine } from './machine.ts';
import type { MeasureRequest } from './measure-alone.ts';
import { formatUsage, readBenchOptions } from './options.ts';
import { type BenchResults, renderMarkdown, renderTable } from './table.ts';

const figures: readonly BenchFigure[] = [
  mergeFigure,
  policiesFigure,
  outlinesFigure,
  stormFigure,
  heapFigure,
  scaleFigure,
  realShapeFigure,
  peersFigure,
  lookupsFigure,
  rotationFigure,
  servicePillarsFigure,
  teamsFigure,
  saltExportFigure,
  openFigure,
  sizeFigure,
  largeEstateFigure,
  widthFigure,
  widthMongoFigure,
  ageFigure,
  writesFigure,
  importFigure,
  effectsFigure,
  planFigure,
  renderFigure,
  auditFileFigure,
  auditHttpFigure,
  auditPolicyFigure,
  auditMemoryFigure,
  auditSearchFigure,
  backupFigure,
  capacityFigure,
  hooksFigure,
  eventsFigure,
  eventDelayFigure,
  failingEventsFigure,
  companyFigure,
  eventCostsFigure,
  generationsFigure,
  identityFigure,
  consoleFigure,
  rewrapFigure,
  startFigure,
  cliFigure,
  tlsFigure,
];
const defaultFile = path.join(import.meta.dirname, '..', '..', '.colonnade', 'bench.json');

async function main(args: readonly string[]): Promise<void> {
  const names = figures.map(({ name }) => name);
  const options = readBenchOptions(args, names);
  if (options.help) return void process.stdout.write(formatUsage(figures));
  const file = options.file ?? defaultFile;
  const lastRun = await readLastRun(file);
  if (options.kept)
    return printResults(selectSavedResults(lastRun, options.names), undefined, options.markdown);
  const { repeats, trialMs, large } = options;
  const results: BenchResults = {
    machine: await describeMachine(),
    figures: await measureAll(options.names, { repeats, trialMs, large, startedMs: Date.now() }),
  };
  printResults(results, lastRun, options.markdown);
  // Keep earlier results for the figures that were skipped, so that the next run can compare with them.
  const mergedResults: BenchResults = {
    machine: results.machine,
    figures: { ...lastRun?.figures, ...results.figures },
  };
  await mkdir(path.dirname(file), { recursive: true });
  await writeFile(file, `${JSON.stringify(mergedResults, undefined, 2)}\n`);
  process.stderr.write(`saved to ${path.relative(process.cwd(), file)}\n`);
}

async function measureAll(
  names: readonly string[],
  sizes: Omit<MeasureRequest, 'name'>,
): Promise<Record<string, readonly BenchRow[]>> {
  const rowsByFigure: Record<string, readonly BenchRow[]> = {};
  for (const { name } of figures.filter((figure) => names.includes(figure.name))) {
    const child = fork(new URL('measure-alone.ts', import.meta.url), [JSON.stringify({ ...sizes, name })]);
    child.on('message', (rows: BenchRow[]) => {
      if (rows.length > 0) rowsByFigure[name] = rows;
    });
    const [code] = await once(child, 'close');
    if (code !== 0) process.exitCode = 1;
  }
  return rowsByFigure;
}

function printResults(results: BenchResults, lastRun: BenchResults | undefined, markdown: boolean): void {
  process.stdout.write(`${markdown ? renderMarkdown(results) : renderTable(results, lastRun)}\n`);
}

/** @throws ColonnadeError `bad_request` if there are no saved results */
function selectSavedResults(lastRun: BenchResults | undefined, names: readonly string[]): BenchResults {
  if (lastRun === undefined)
    throw new ColonnadeError('bad_request', '--kept: there are no saved results yet');
  // List the figures in their usual order, regardless of when they were measured.
  const rows = figures.flatMap(({ name }): [string, readonly BenchRow[]][] => {
    const savedRows = lastRun.figures[name];
    return names.includes(name) && savedRows !== undefined ? [[name, savedRows]] : [];
  });
  return { machine: lastRun.machine, figures: Object.fromEntries(rows) };
}

async function readLastRun(file: string): Promise<BenchResults | undefined> {
  const text = await readFile(file, 'utf8').catch(() => undefined);
  return text === undefined ? undefined : (JSON.parse(text) as BenchResults);
}

await main(process.argv.slice(2)).catch((error: unknown) => {
  const isUsageError = error instanceof ColonnadeError && error.code === 'bad_request';
  process.stderr.write(
    isUsageError ? `${error.message}\n\n${formatUsage(figures)}` : `${(error as Error).stack}\n`,
  );
  process.exitCode = isUsageError ? 2 : 1;
});

// `npm run bench` measures each figure and its baseline in the same run. It is not a test, so a slow result never makes
// it fail.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { ColonnadeError } from '@colonnade/contracts';
import type { Figure, Row } from './figure.ts';
import { age } from './figures/age.ts';
import { auditFile } from './figures/audit-file.ts';
import { auditHttp } from './figures/audit-http.ts';
import { auditMemory } from './figures/audit-memory.ts';
import { auditPolicy } from './figures/audit-policy.ts';
import { capacity } from './figures/capacity.ts';
import { company } from './figures/company.ts';
import { webConsole } from './figures/console.ts';
import { effects } from './figures/effects.ts';
import { eventCosts } from './figures/event-costs.ts';
import { events } from './figures/events.ts';
import { generations } from './figures/generations.ts';
import { growth } from './figures/growth.ts';
import { heap } from './figures/heap.ts';
import { hooks } from './figures/hooks.ts';
import { identity } from './figures/identity.ts';
import { importing } from './figures/import.ts';
import { largeEstate } from './figures/large-estate.ts';
import { merge } from './figures/merge.ts';
import { open } from './figures/open.ts';
import { outlines } from './figures/outlines.ts';
import { peers } from './figures/peers.ts';
import { plan } from './figures/plan.ts';
import { policies } from './figures/policies.ts';
import { realShape } from './figures/real-shape.ts';
import { render } from './figures/render.ts';
import { rewrap } from './figures/rewrap.ts';
import { saltExport } from './figures/salt-export.ts';
import { scale } from './figures/scale.ts';
import { size } from './figures/size.ts';
import { start } from './figures/start.ts';
import { storm } from './figures/storm.ts';
import { tls } from './figures/tls.ts';
import { writes } from './figures/writes.ts';
import { describeMachine } from './machine.ts';
import type { Order } from './measure-alone.ts';
import { readBenchOptions, usage } from './options.ts';
import { type Results, renderMarkdown, renderTable } from './table.ts';

const figures: readonly Figure[] = [
  ...[
    merge,
    policies,
    outlines,
    storm,
    heap,
    scale,
    realShape,
    peers,
    saltExport,
    open,
    size,
    largeEstate,
    growth,
    age,
    writes,
    importing,
    effects,
    plan,
    render,
    auditFile,
    auditHttp,
    auditPolicy,
    auditMemory,
    capacity,
    hooks,
    events,
    company,
    eventCosts,
    generations,
    identity,
    webConsole,
    rewrap,
    start,
    tls,
  ],
];
const defaultFile = path.join(import.meta.dirname, '..', '..', '.colonnade', 'bench.json');

async function main(args: readonly string[]): Promise<void> {
  const names = figures.map(({ name }) => name);
  const options = readBenchOptions(args, names);
  if (options.help) return void process.stdout.write(usage(figures));
  const file = options.file ?? defaultFile;
  const lastRun = await readLastRun(file);
  if (options.kept)
    return printResults(selectSavedResults(lastRun, options.names), undefined, options.markdown);
  const { repeats, trialMs, large } = options;
  const results: Results = {
    machine: await describeMachine(),
    figures: await measureAll(options.names, { repeats, trialMs, large, startedMs: Date.now() }),
  };
  printResults(results, lastRun, options.markdown);
  // Keep earlier results for the figures that were skipped, so that the next run can compare with them.
  const mergedResults: Results = {
    machine: results.machine,
    figures: { ...lastRun?.figures, ...results.figures },
  };
  await mkdir(path.dirname(file), { recursive: true });
  await writeFile(file, `${JSON.stringify(mergedResults, undefined, 2)}\n`);
  process.stderr.write(`saved to ${path.relative(process.cwd(), file)}\n`);
}

async function measureAll(
  names: readonly string[],
  sizes: Omit<Order, 'name'>,
): Promise<Record<string, readonly Row[]>> {
  const rowsByFigure: Record<string, readonly Row[]> = {};
  for (const { name } of figures.filter((figure) => names.includes(figure.name))) {
    const child = fork(new URL('measure-alone.ts', import.meta.url), [JSON.stringify({ ...sizes, name })]);
    child.on('message', (rows: Row[]) => {
      if (rows.length > 0) rowsByFigure[name] = rows;
    });
    const [code] = await once(child, 'close');
    if (code !== 0) process.exitCode = 1;
  }
  return rowsByFigure;
}

function printResults(results: Results, lastRun: Results | undefined, markdown: boolean): void {
  process.stdout.write(`${markdown ? renderMarkdown(results) : renderTable(results, lastRun)}\n`);
}

/** @throws ColonnadeError `bad_request` if there are no saved results */
function selectSavedResults(lastRun: Results | undefined, names: readonly string[]): Results {
  if (lastRun === undefined)
    throw new ColonnadeError('bad_request', '--kept: there are no saved results yet');
  // List the figures in their usual order, regardless of when they were measured.
  const rows = figures.flatMap(({ name }): [string, readonly Row[]][] => {
    const savedRows = lastRun.figures[name];
    return names.includes(name) && savedRows !== undefined ? [[name, savedRows]] : [];
  });
  return { machine: lastRun.machine, figures: Object.fromEntries(rows) };
}

async function readLastRun(file: string): Promise<Results | undefined> {
  const text = await readFile(file, 'utf8').catch(() => undefined);
  return text === undefined ? undefined : (JSON.parse(text) as Results);
}

await main(process.argv.slice(2)).catch((error: unknown) => {
  const isUsageError = error instanceof ColonnadeError && error.code === 'bad_request';
  process.stderr.write(
    isUsageError ? `${error.message}\n\n${usage(figures)}` : `${(error as Error).stack}\n`,
  );
  process.exitCode = isUsageError ? 2 : 1;
});

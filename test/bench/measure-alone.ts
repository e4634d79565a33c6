// Measures one figure for main.ts in a separate process. Modules and garbage left over from other figures would slow it
// down, especially when it spawns processes.
import process from 'node:process';
import { type BenchFigure, type BenchOptions, tryMeasure } from './figure.ts';

/** This program's JSON argument. `startedMs` is when the whole run began, in milliseconds since the epoch. */
export type MeasureRequest = Omit<BenchOptions, 'report'> & { name: string; startedMs: number };

const { name, startedMs, ...sizes } = JSON.parse(process.argv[2] ?? '') as MeasureRequest;
const report = (text: string) =>
  process.stderr.write(`[${((Date.now() - startedMs) / 1000).toFixed(1).padStart(6)} s] ${text}\n`);
const options = { ...sizes, report };
const [figure] = Object.values(await import(`./figures/${name}.ts`)) as [BenchFigure];
report(name);
process.send?.(await tryMeasure(name, options, () => figure.measure(options)));

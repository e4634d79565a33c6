// Measures one figure for main.ts in a separate process. Modules and garbage left over from other figures would slow it
// down, especially when it spawns processes.
import process from 'node:process';
import { type BenchOptions, type Figure, rowsOrNone } from './figure.ts';

/** This program's JSON argument. `startedMs` is when the whole run began, in milliseconds since the epoch. */
export type Order = Omit<BenchOptions, 'report'> & { name: string; startedMs: number };

const { name, startedMs, ...sizes } = JSON.parse(process.argv[2] ?? '') as Order;
const report = (text: string) =>
  process.stderr.write(`[${((Date.now() - startedMs) / 1000).toFixed(1).padStart(6)} s] ${text}\n`);
const options = { ...sizes, report };
const [figure] = Object.values(await import(`./figures/${name}.ts`)) as [Figure];
report(name);
process.send?.(await rowsOrNone(name, options, () => figure.measure(options)));

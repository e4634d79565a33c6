// Measures one figure for main.ts. What other figures load and leave on the heap would slow it, above all each spawn.
import process from 'node:process';
import { type BenchOptions, type Figure, rowsOrNone } from './figure.ts';

/** The argument of this program, as JSON. `startedMs` is the start of the whole run, in milliseconds since 1970. */
export type Order = Omit<BenchOptions, 'report'> & { name: string; startedMs: number };

const { name, startedMs, ...sizes } = JSON.parse(process.argv[2] ?? '') as Order;
const report = (text: string) =>
  process.stderr.write(`[${((Date.now() - startedMs) / 1000).toFixed(1).padStart(6)} s] ${text}\n`);
const options = { ...sizes, report };
const [figure] = Object.values(await import(`./figures/${name}.ts`)) as [Figure];
report(name);
process.send?.(await rowsOrNone(name, options, () => figure.measure(options)));

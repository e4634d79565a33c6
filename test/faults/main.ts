// `npm run faults -- --seed N` injects faults into a running Colonnade and checks that it keeps its promises.
import { randomInt } from 'node:crypto';
import path from 'node:path';
import process from 'node:process';
import { ColonnadeError } from '@colonnade/contracts';
import { getToolsCacheDir } from '@colonnade/embedded/servers';
import { parseFaultOptions, usage } from './options.ts';
import { type FaultRunResult, runFaults } from './run.ts';

/** The maximum number of violations to print. */
const MAX_PRINTED_VIOLATIONS = 40;

function formatResult({
  faults,
  faultsByKind,
  operations,
  checked,
  refusals,
  ...rest
}: FaultRunResult): string {
  const formatCounts = (record: Record<string, number>) =>
    Object.entries(record)
      .map(([name, count]) => `${count} ${name}`)
      .join(', ');
  const { violations, seconds, longestRecoveryMs } = rest;
  return [
    `faults      ${faults}: ${formatCounts(faultsByKind)}`,
    `operations  ${formatCounts(operations)}`,
    `checked     ${formatCounts(checked)}`,
    `errors      ${formatCounts(refusals)}`,
    `time        ${seconds} s; the longest recovery took ${longestRecoveryMs} ms`,
    `violations  ${violations.length}`,
    ...violations.slice(0, MAX_PRINTED_VIOLATIONS).map(({ kind, detail }) => `  ${kind}: ${detail}`),
  ].join('\n');
}

async function main(args: readonly string[]): Promise<void> {
  const options = parseFaultOptions(args, () => randomInt(1_000_000));
  if (options.help) return void process.stdout.write(usage);
  // Services restart many times, so cache their compiled code.
  process.env.NODE_COMPILE_CACHE ??= path.join(getToolsCacheDir(process.env), 'compiled');
  const startedMs = performance.now();
  const report = (text: string) =>
    process.stderr.write(`[${((performance.now() - startedMs) / 1000).toFixed(1).padStart(6)} s] ${text}\n`);
  const targetFlag = options.cluster ? '--cluster' : `--store ${options.store}`;
  const rerunCommand = `npm run faults -- --seed ${options.seed} --faults ${options.faults} ${targetFlag}`;
  const keepLogsIn = path.join('.colonnade', `faults-${options.seed}`);
  report(`seed ${options.seed}`);
  const result = await runFaults({ ...options, report, keepLogsIn }).catch((error) => {
    process.stderr.write(`to repeat this run: ${rerunCommand}\n`);
    throw error;
  });
  const { evidence: _, ...summary } = result;
  process.stdout.write(
    options.json ? `${JSON.stringify(summary, undefined, 2)}\n` : `${formatResult(result)}\n`,
  );
  if (result.violations.length === 0) return;
  process.stderr.write(`to repeat this run: ${rerunCommand}\n`);
  process.exitCode = 1;
}

await main(process.argv.slice(2)).catch((error: unknown) => {
  const isUsageError = error instanceof ColonnadeError && error.code === 'bad_request';
  process.stderr.write(
    isUsageError ? `${error.message}\n\n${usage}` : `${String((error as Error)?.stack)}\n`,
  );
  process.exitCode = isUsageError ? 2 : 1;
});

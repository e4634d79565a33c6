import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { launchBrowser } from '../../console/browser.ts';
import { type BenchOptions, type BenchRow, tryMeasure } from '../figure.ts';
import { type BenchStore, NO_RATE_LIMIT, startBenchStack, useBundles } from '../support/bench-stack.ts';
import { fillUntidyEstate, UNTIDY_SIGN_IN } from '../support/untidy-estate.ts';
import { buildWorstRows, type Comparison, formatComparison, MINIONS } from './rows.ts';
import { SCREENS, signInToConsole } from './screens.ts';
import { BACKUP_STEP, CHAPTERS, type Step } from './steps.ts';
import { openWorkplace, type StepCost, type Workplace } from './workplace.ts';

/** Runs every step and opens every screen once in each estate, reports each result, and returns the worst. */
export async function measureWidth(store: BenchStore, options: BenchOptions): Promise<BenchRow[]> {
  await useBundles();
  await using smallResources = new AsyncDisposableStack();
  await using largeResources = new AsyncDisposableStack();
  const [small, large] = await Promise.all([
    buildEstate(smallResources, store, MINIONS.small),
    buildEstate(largeResources, store, MINIONS.large),
  ]);
  options.report('filled both estates');
  const comparisons: Comparison[] = [];
  const compare = <Side>(
    what: string,
    needs: string | undefined,
    sides: [Side, Side],
    run: (side: Side) => Promise<StepCost>,
  ) =>
    tryMeasure(what, options, async () => {
      const comparison = { what, needs, small: await run(sides[0]), large: await run(sides[1]) };
      comparisons.push(comparison);
      options.report(formatComparison(comparison));
      return [];
    });
  const compareStep = (step: Step) =>
    compare(
      `\`${step.line}\`${step.user === undefined ? '' : ` as ${step.user}`}`,
      step.needs,
      [small, large],
      (side) => side.runStep(step),
    );
  for (const step of Object.values(CHAPTERS).flat()) await compareStep(step);
  await tryMeasure('the console', options, async () => {
    await using browser = await launchBrowser();
    const tabs = await Promise.all([signInToConsole(browser, small), signInToConsole(browser, large)]);
    for (const { address, needs } of SCREENS)
      await compare(`the console's \`${address}\``, needs, tabs, (open) => open(address));
    return [];
  });
  if (store === 'sqlite') {
    await Promise.all([small.stopServers(), large.stopServers()]);
    await compareStep(BACKUP_STEP);
  }
  return buildWorstRows(store, comparisons);
}

async function buildEstate(
  resources: AsyncDisposableStack,
  store: BenchStore,
  minions: number,
): Promise<Workplace> {
  const dir = resources.use(await tempDir('width')).path;
  const env = {
    ...NO_RATE_LIMIT,
    // Otherwise every write would be followed by a second in which nothing happens.
    GENERATION_DEBOUNCE_MS: '1',
    SIGN_IN_FILE: path.join(dir, 'sign-in.json'),
  };
  await writeFile(env.SIGN_IN_FILE, JSON.stringify(UNTIDY_SIGN_IN), { mode: 0o600 });
  const bench = resources.use(await startBenchStack(store, 1, env, { exchangePort: 0 }));
  // One generation at the end is much quicker than one after each stage of the fill.
  await bench.stack.hooks.kill('SIGTERM');
  const { approverToken } = await fillUntidyEstate(bench, minions);
  await bench.stack.hooks.restart();
  await waitFor('hook-runner', () => bench.api.call('POST', '/generations', { all: true }));
  return await openWorkplace(bench, dir, approverToken);
}

import assert from 'node:assert/strict';
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { GENERATION_STEPS } from '../../services/hook-runner/src/generation/step-times.ts';

const HOOKED_EVENTS = [
  'policy-generation-pre-start',
  'policy-generation-started',
  'policy-generation-node-ready',
  'policy-generation-node-finished',
  'policy-generation-finished',
];
const ALL_STEPS = Object.values(GENERATION_STEPS);

describe('the steps of a generation', () => {
  let world: TestStack;
  before(async () => {
    world = await startTestStack({ env: { GENERATION_DEBOUNCE_MS: '50' } });
    await world.addMaster('east');
    for (const event of HOOKED_EVENTS) {
      const file = path.join(world.stack.hooksDir, event, '10-slow');
      await mkdir(path.dirname(file), { recursive: true });
      await writeFile(file, '#!/bin/sh\nsleep 0.05\n');
      await chmod(file, 0o755);
    }
  });
  after(() => world[Symbol.asyncDispose]());

  /** Returns the count and sum for each step. */
  const scrape = async () => {
    const text = await (await fetch(`${world.stack.hooks.url}/metrics`)).text();
    const timings = new Map<string, { count: number; seconds: number }>();
    for (const step of ALL_STEPS) {
      const readSeries = (suffix: string) => {
        const line = new RegExp(
          `^colonnade_generation_step_seconds_${suffix}\\{[^}]*step="${step}"[^}]*\\} (\\S+)$`,
          'mu',
        ).exec(text);
        return Number(line?.[1] ?? 0);
      };
      timings.set(step, { count: readSeries('count'), seconds: readSeries('sum') });
    }
    return timings;
  };

  test('each step has a log line and a metric that advances with every generation', async () => {
    const estate = createEstateWriter(world.api);
    for (const name of ['rule/a', 'rule/b'])
      await estate.pillar({ tgt_type: 'root' }, name, { directives: [] });
    await estate.minion('east', 'web-1', []);
    const first = await waitFor('a first generation', async () => {
      const steps = await scrape();
      return (steps.get(GENERATION_STEPS.readyHooks)?.seconds ?? 0) > 0 ? steps : undefined;
    });
    await estate.pillar({ tgt_type: 'root' }, 'motd', 'hello');
    const second = await waitFor('the one of the pillar', async () => {
      const steps = await scrape();
      const hasAdvanced = ALL_STEPS.every(
        (step) => (steps.get(step)?.count ?? 0) > (first.get(step)?.count ?? 0),
      );
      // A late event can start a generation that advances the counts without writing any minion.
      const hasWritten =
        (steps.get(GENERATION_STEPS.readyHooks)?.seconds ?? 0) >
        (first.get(GENERATION_STEPS.readyHooks)?.seconds ?? 0);
      return hasAdvanced && hasWritten ? steps : undefined;
    });
    for (const step of ALL_STEPS) {
      const { seconds = 0 } = second.get(step) ?? {};
      assert.ok(seconds > (first.get(step)?.seconds ?? 0), `${step} took no time`);
    }
    for (const step of [
      GENERATION_STEPS.startHooks,
      GENERATION_STEPS.readyHooks,
      GENERATION_STEPS.finishedHooks,
      GENERATION_STEPS.endHooks,
    ]) {
      assert.ok((second.get(step)?.seconds ?? 0) >= 0.05, `${step} has the time of its hooks`);
    }
    // The log is written shortly after the metrics are updated.
    const lines = await waitFor('the log of these generations', async () => {
      const log = await readFile(path.join(world.stack.dir, 'logs', 'hook-runner.log'), 'utf8');
      const entries = log.split('\n').flatMap((line) => (line.startsWith('{') ? [JSON.parse(line)] : []));
      const finishedCount = entries.filter(({ msg }) => msg === 'Timing summary, total').length;
      return finishedCount >= (second.get(GENERATION_STEPS.readyHooks)?.count ?? 0) ? entries : undefined;
    });
    const summaries = lines.filter(
      ({ namespace, msg }) => namespace === 'policy.generation.timing' && msg === 'Timing summary',
    );
    const { generation } = lines.findLast(({ msg }) => msg === 'Timing summary, total');
    const generationLines = lines.filter((line) => line.generation === generation);
    assert.partialDeepStrictEqual(generationLines[0], { nodes: 1, rules: 2, directives: 0, techniques: 0 });
    assert.partialDeepStrictEqual(lines, [{ msg: 'Changed nodes will be written', nodesSoFar: 1 }]);
    assert.deepEqual(
      summaries.filter((line) => line.generation === generation).map(({ step }) => step),
      ALL_STEPS,
    );
  });
});

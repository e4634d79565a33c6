import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import {
  createBundledCli,
  getStackEnv,
  MODES,
  type TestCli,
  testSteps,
} from '@colonnade/test-support/cli/harness';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { HISTORY_STEPS } from './steps/history.ts';

describe('history commands', () => {
  const resources = new AsyncDisposableStack();
  let cli: TestCli;
  let write: ReturnType<typeof createEstateWriter>;
  before(async () => {
    const stack = resources.use(await startTestStack());
    for (const master of ['salt', 'west']) await stack.addMaster(master);
    write = createEstateWriter(stack.api);
    await write.collection('shop');
    const movers = [...MODES, 'all'].map((mode) => `${mode}-mover`);
    for (const name of [...movers, 'stays']) await write.minion('salt', name, []);
    cli = resources.use(await createBundledCli(getStackEnv(stack)));
  });
  after(() => resources.disposeAsync());

  testSteps(() => cli, HISTORY_STEPS);
  // The remaining tests don't depend on the mode, so run them only once.
  if (!MODES.includes('pipe')) return;

  test('restores a scope in parts when it has too many pillars for one transaction', async () => {
    const scope = 'minion_id:stays;master:salt';
    const target = { tgt_type: 'minion', minion_id: 'stays', master: 'salt' };
    const moment = await cli.pipe(['pillar', 'create', 'moment', '--root', '--value', '1', '--json']);
    const { clock } = JSON.parse(moment.stdout) as { clock: number };
    const count = LIMITS.batchPillars + 3;
    for (let i = 0; i < count; i++) await write.pillar(target, `many-${i}`, 1n);
    const args = ['scope', 'restore', scope, '--at', String(clock)];
    const preview = await cli.pipe([...args, '--dry-run']);
    assert.equal(preview.stdout.match(/^ *delete /gmu)?.length, count, preview.stderr);
    const restored = await cli.pipe([...args, '--yes', '--json']);
    assert.equal(restored.code, 0, restored.stderr);
    const report = JSON.parse(restored.stdout) as { delete: unknown[]; next_cursor: null };
    assert.deepEqual([report.delete.length, report.next_cursor], [count, null]);
    const secondRun = await cli.pipe([...args, '--yes', '--json']);
    assert.equal(
      (JSON.parse(secondRun.stdout) as typeof report).delete.length,
      0,
      'what is as it was is no change',
    );
  });
});

import { after, before, describe } from 'node:test';
import { createBundledCli, getStackEnv, type TestCli, testSteps } from '@colonnade/test-support/cli/harness';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { BULK_STEPS } from './steps/bulk.ts';

describe('bulk commands', () => {
  const resources = new AsyncDisposableStack();
  let cli: TestCli;
  before(async () => {
    const stack = resources.use(await startTestStack());
    const write = createEstateWriter(stack.api);
    await write.pillar({ tgt_type: 'root' }, 'motd', 'hello');
    cli = resources.use(await createBundledCli(getStackEnv(stack)));
  });
  after(() => resources.disposeAsync());

  testSteps(() => cli, BULK_STEPS);
});

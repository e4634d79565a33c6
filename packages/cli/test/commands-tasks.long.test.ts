import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import {
  createBundledCli,
  getStackEnv,
  type TestCli,
  testSteps,
  writePrivateFile,
} from '@colonnade/test-support/cli/harness';
import { runAsOnTerminal } from '@colonnade/test-support/cli/in-process';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { TASK_FILES, TASK_STEPS } from './steps/tasks.ts';

describe('template and task commands', () => {
  const resources = new AsyncDisposableStack();
  let cli: TestCli;
  before(async () => {
    const stack = resources.use(await startTestStack());
    await stack.addMaster('salt');
    const write = createEstateWriter(stack.api);

    await write.minion('salt', 'web-1', []);
    await write.pillar({ tgt_type: 'root' }, 'motd', 'hello');
    cli = resources.use(await createBundledCli(getStackEnv(stack)));
    for (const [name, text] of Object.entries(TASK_FILES)) await writePrivateFile(cli.dir, name, text);
  });
  after(() => resources.disposeAsync());

  testSteps(() => cli, TASK_STEPS);

  test('an expired task is listed as such, except for scripts, and can be deleted', async () => {
    const run = async (...args: string[]) => {
      const { code, output } = await runAsOnTerminal(args, { env: cli.env, cwd: cli.dir });
      assert.equal(code, 0, output);
      return output;
    };
    await run('template', 'create', 'brief', '--schema', 'schema.json');
    const created = await run('task', 'create', 'brief', '--minion', 'salt/web-1', '--expires-in', '1');
    const list = ['task', 'list', '--template', 'brief'];
    await waitFor('the expiry', async () => /brief +expired/u.test(await run(...list)), { everyMs: 300 });
    assert.match((await cli.pipe(list)).stdout, /brief +created +false/u);
    await run('task', 'delete', String(/auto,task:([\w-]+)/u.exec(created)?.[1]), '--yes');
  });
});

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import {
  createBundledCli,
  getStackEnv,
  MODES,
  type TestCli,
  testSteps,
} from '@colonnade/test-support/cli/harness';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';
import { HOOK_NAME, HOOK_STEPS } from './steps/hooks.ts';

const script = `#!/bin/sh
# HOOK_KILL_TIMEOUT=9s
echo "hello $RUDDER_NODE_ID"
[ "$RUDDER_AGENT_TYPE" = refuse ] && exit 3
exit 33
`;

/**
 * Sets up two minions. One has its own retained generation. The other has policies that were built in two steps, and
 * the commands leave it alone.
 */
async function prepare({ api, stack, addMaster }: TestStack): Promise<string> {
  const estate = createEstateWriter(api);
  await addMaster('salt');
  await estate.minion('salt', 'web-1', []);
  await api.call(
    'POST',
    '/inventories',
    fromPlain({ master: 'salt', minion_id: 'web-1', hostname: 'web-1.example' }),
  );
  const read = async (url: string) =>
    toPlain((await api.send('GET', url)).value ?? null) as Record<string, never>;
  const generation = await waitFor('a generation', async () => {
    const { items } = (await read('/generations')) as unknown as {
      items: { id: string; updated_count: number }[];
    };
    return items.find((candidate) => candidate.updated_count === 1)?.id;
  });
  const file = path.join(stack.hooksDir, 'node-post-acceptance', HOOK_NAME);
  await writeFile(file, script, { mode: 0o755 });
  return generation;
}

async function prepareDiff({ api }: TestStack): Promise<void> {
  const estate = createEstateWriter(api);
  const target = { tgt_type: 'minion', master: 'salt', minion_id: 'web-2' };
  await estate.minion('salt', 'web-2', []);
  await estate.pillar(target, 'motd', 'one');
  const readChangedNames = async () => {
    const response = await api.send('GET', '/masters/salt/minions/web-2/policies/diff');
    const { changes = [] } = toPlain(response.value ?? null) as {
      changes?: { name: string; after?: unknown }[];
    };
    return changes.map(({ name, after: value }) => `${name}=${String(value)}`).join();
  };
  await waitFor('the first policies', async () => (await readChangedNames()).includes('motd=one'));
  // An import is one write, so both changes are in one generation.
  const lines = [
    { name: 'motd', value: 'two' },
    { name: 'db_password', value: 'S3CRET', is_secret: true },
  ].map((pillar) => `${JSON.stringify({ kind: 'pillar', ...target, ...pillar })}\n`);
  const headers = { 'content-type': 'application/x-ndjson' };
  await (await api.stream('POST', '/import', { body: new Blob(lines).stream(), headers })).text();
  await waitFor('the second policies', async () =>
    /db_password=undefined,motd=two/u.test(await readChangedNames()),
  );
}

describe('commands for hooks and generations', () => {
  const resources = new AsyncDisposableStack();
  let cli: TestCli;
  let stack: TestStack;
  let generation: string;
  before(async () => {
    stack = resources.use(await startTestStack({ env: { GENERATION_DEBOUNCE_MS: '1000' } }));
    cli = resources.use(await createBundledCli(getStackEnv(stack)));
    generation = await prepare(stack);
    await prepareDiff(stack);
  });
  after(() => resources.disposeAsync());

  testSteps(() => cli, HOOK_STEPS, { captured: () => ({ generation }) });
  // The remaining tests don't depend on the mode, so run them only once.
  if (!MODES.includes('pipe')) return;

  test('a viewer can list hooks but not run them', async () => {
    const body = fromPlain({ sub: 'ann', roles: ['viewer'] });
    const { token } = toPlain((await stack.api.call('POST', '/tokens', body)).value ?? null) as {
      token: string;
    };
    const file = path.join(cli.dir, 'viewer');
    await writeFile(file, token, { mode: 0o600 });
    const env = { COLONNADE_TOKEN_FILE: file };
    assert.equal((await cli.pipe(['hooks', 'list'], { env })).code, 0);
    const refused = await cli.pipe(['hooks', 'run', 'policy-generation-started'], { env });
    assert.equal(refused.code, 4);
    assert.match(refused.stderr, /hook:run/u);
  });

  test("a failed run is found by its pillar's name, and an admin can repeat it", async () => {
    const file = path.join(stack.stack.hooksDir, 'pillar-changed', '20-notify');
    await writeFile(file, '#!/bin/sh\necho "sending"; echo "no route" >&2; exit 1\n', { mode: 0o755 });
    const estate = createEstateWriter(stack.api);
    const { pid } = await estate.pillar({ tgt_type: 'root' }, 'Timeout_s', 5n);
    await estate.pillar({ tgt_type: 'root' }, 'other', 5n);
    const findFailures = async (search: string) => {
      const { value = null } = await stack.api.call('GET', `/hooks/runs?status=error&search=${search}`);
      return (toPlain(value) as { items: { run: string; subject: string }[] }).items;
    };
    const failed = await waitFor('the failure', async () => (await findFailures(pid))[0]);
    const retry = ['hooks', 'run', 'pillar-changed', '--retry', failed.run];
    const env = { COLONNADE_TOKEN_FILE: path.join(cli.dir, 'viewer') };
    assert.equal((await cli.pipe(retry, { env })).code, 4);
    for (const command of [['hooks', 'history'], ['health']]) {
      const { stdout } = await cli.pipe([...command, '--json'], { env });
      assert.match(stdout, /20-notify/u);
      assert.doesNotMatch(stdout, /sending|no route/u);
    }
    assert.match((await cli.pipe([...retry, '--set', 'A=b'])).stderr, /leave out --set/u);
    assert.equal((await cli.pipe(retry)).code, 8);
    assert.deepEqual(
      (await findFailures('timeOUT')).map(({ subject }) => subject),
      [`/pillars/${pid}`],
    );

    await writeFile(file, '#!/bin/sh\necho "got $COLONNADE_EVENT_SUBJECT"\n');
    const repeated = await cli.pipe(retry);
    assert.equal(repeated.code, 0, repeated.stderr);
    assert.match(repeated.stdout, new RegExp(`got /pillars/${pid}`, 'u'));
    assert.deepEqual(await findFailures(pid), []);
  });

  test('hooks list shows the events that a hook names, but leaves piped text as it was', async () => {
    const file = path.join(stack.stack.hooksDir, 'external-event', '20-orders');
    await writeFile(file, '#!/bin/sh\n# HOOK_EVENTS = shop:order.*\n', { mode: 0o755 });
    for (const args of [
      ['hooks', 'list'],
      ['hooks', 'list', 'external-event'],
    ]) {
      assert.match((await cli.terminal(args)).output, /20-orders.*shop:order\.\*/su);
      const { stdout } = await cli.pipe(args);
      assert.match(stdout, /20-orders/u);
      assert.doesNotMatch(stdout, /shop:order/u);
      assert.match((await cli.pipe([...args, '--json'])).stdout, /"events":\["shop:order\.\*"\]/u);
    }
  });

  test('hooks test warns about Rudder variables that would be empty', async () => {
    const event = 'policy-generation-failed';
    const scripts = {
      '60-old': 'echo "$RUDDER_NODE_IDS" "$RUDDER_NODEID" "$RUDDER_GENERATION_DATETIME"',
      '70-good':
        '# not $RUDDER_X\nRUDDER_OWN=1; . "$RUDDER_NODE_IDS_PATH"; echo $RUDDER_NODE_IDS $RUDDER_OWN',
    };
    for (const [name, text] of Object.entries(scripts))
      await writeFile(path.join(stack.stack.hooksDir, event, name), text, { mode: 0o755 });
    const { code, stderr } = await cli.pipe(['hooks', 'test', event]);
    assert.equal(code, 0, stderr);
    assert.deepEqual(stderr.match(/warning.*/gu), [
      'warning: 60-old: RUDDER_NODE_IDS is empty until the hook runs: . "$RUDDER_NODE_IDS_PATH"',
      'warning: 60-old: RUDDER_NODEID is not set for this event',
    ]);
  });
});

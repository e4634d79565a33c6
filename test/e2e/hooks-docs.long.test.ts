import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createBundledCli, getStackEnv, type TestCli } from '@colonnade/test-support/cli/harness';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitForVetoHook } from '@colonnade/test-support/veto-hook';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain } from '@colonnade/value';
import { HOOK_EVENT_NAMES } from '../../services/hook-runner/src/run/hook-events.ts';
import { EXTRA_HOOK_EXAMPLES, type HookExample } from './hook-examples.ts';

/** Parses each section of the page that is named after an event into a script, a command and the expected output. */
function readExamples(): HookExample[] {
  const text = readFileSync(new URL('../../docs/automation/hooks.md', import.meta.url), 'utf8');
  const section =
    /^### ([a-z-]+)\n\n.*: `([^`]+)`\n\n```sh\n([\s\S]*?)\n```\n\n```console\n\$ colonnade (.*)\n([\s\S]*?)\n```$/gmu;
  return [...text.matchAll(section)].map(
    ([, event = '', name = '', script = '', command = '', output = '']) => {
      return { event, name, script, command, output };
    },
  );
}

describe('the examples in docs/automation/hooks.md', () => {
  const resources = new AsyncDisposableStack();
  const examples = [...readExamples(), ...EXTRA_HOOK_EXAMPLES];
  let world: TestStack;
  let cli: TestCli;
  before(async () => {
    world = resources.use(await startTestStack({ env: { GENERATION_DEBOUNCE_MS: '50' } }));
    cli = resources.use(await createBundledCli(getStackEnv(world)));
    const estate = createEstateWriter(world.api);
    await world.addMaster('salt-east');
    await estate.minion('salt-east', 'shop-1.example', []);
    const facts = {
      os: { string: 'Debian GNU/Linux 13' },
      ips: ['192.0.2.7', '2001:db8::7'],
      roles: ['web'],
    };
    const inventory = { master: 'salt-east', minion_id: 'shop-1.example', ...facts };
    await world.api.call('POST', '/inventories', fromPlain(inventory));
    await estate.pillar({ tgt_type: 'root' }, 'motd', 'hello');
    const url = '/masters/salt-east/minions/shop-1.example/policies/diff';
    await waitFor('its policies', async () => {
      const response = await world.api.send('GET', url);
      return JSON.stringify(response.value ?? null, (_, value) =>
        typeof value === 'bigint' ? Number(value) : value,
      ).includes('motd');
    });
  });
  /**
   * A change may be compiled together with an earlier one. The next generation then finds nothing new and lists no
   * minions.
   */
  const updateLast = async () => {
    const ids = path.join(world.stack.dir, 'hooks', 'policy-generation-info', 'last-updated-nodeids');
    let changes = 0;
    const isListed = () => readFileSync(ids, 'utf8').includes("RUDDER_NODE_IDS=('shop-1.example')");
    const changeUntilListed = async () => {
      if (!(await areGenerationsIdle(world.api))) return false;
      if (isListed()) return true;
      changes += 1;
      await createEstateWriter(world.api).pillar({ tgt_type: 'root' }, `change_${changes}`, changes);
      return false;
    };
    await waitFor('a last generation that updated', changeUntilListed, { limitMs: 30_000, everyMs: 1500 });
  };
  after(() => resources.disposeAsync());

  test('there is one for each event', () => {
    assert.deepEqual(examples.map(({ event }) => event).sort(), [...HOOK_EVENT_NAMES].sort());
  });

  for (const { event, name, script, command, output } of examples) {
    test(event, async () => {
      if (event === 'policy-generation-finished') await updateLast();
      const file = path.join(world.stack.hooksDir, event, name);
      await writeFile(file, `${script}\n`, { mode: 0o755 });
      if (event === 'policy-generation-node-ready') await waitForVetoHook(world.api);
      const { code, stdout, stderr } = await cli.pipe([...command.split(' '), '--json']);
      assert.equal(code, 0, stdout + stderr);
      const { results } = JSON.parse(stdout) as { results: { hook: string; message: string }[] };
      assert.equal(results.find(({ hook }) => hook === name)?.message, output, stdout);
    });
  }
});

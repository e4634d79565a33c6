// Follows each page of the manual from top to bottom, as a reader would with `colonnade start` running.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, test } from 'node:test';
import { zSignInBlock } from '@colonnade/contracts';
import { loadSample } from '@colonnade/embedded';
import { createBundledCli, getStackEnv, writePrivateFile } from '@colonnade/test-support/cli/harness';
import { openShell } from '@colonnade/test-support/cli/shell';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { skipWithoutMongod } from '@colonnade/test-support/mongo';
import { startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { runPageExamples, type TranscriptOptions } from '@colonnade/test-support/transcript';
import { waitFor } from '@colonnade/test-support/wait-for';
import { parse } from 'yaml';
import { runInForwardingShell } from '../examples/forwarding-shell.ts';
import { startSaltBox } from '../examples/servers.ts';

/**
 * The pages in a row share an installation, because starting one takes longer than most pages do. No page may change
 * the output of a later page in its row.
 */
const PAGE_GROUPS = [
  [
    'start/concepts',
    'pillars/command-line',
    'security/exposure',
    'salt/render',
    'pillars/git',
    'pillars/effects',
    'operate/troubleshooting',
    'salt/sealed-bridge',
    'operate/upgrade',
    'pillars/history',
    'security/audit',
    'security/security',
    'security/access',
    'salt/salt-master',
    'automation/generations',
    'automation/rudder',
    'automation/hooks',
    'security/keys',
  ],
  [
    'pillars/values',
    'pillars/secrets',
    'pillars/minions',
    'reference/http-api',
    'pillars/import-export',
    'automation/policies',
    'automation/tasks',
  ],
  [
    'pillars/generated',
    'automation/identities',
    'pillars/schemas',
    'operate/monitoring',
    'pillars/protection',
  ],
].map((row) => row.map((name) => `${name}.md`));

const mongodSkipReason = await skipWithoutMongod();

/** Starts a new installation with the sample estate, and a shell set up as in docs/pillars/command-line.md. */
async function openSample(
  resources: AsyncDisposableStack,
  env: Record<string, string> = {},
): Promise<{ world: TestStack; reader: TranscriptOptions }> {
  const world = resources.use(await startTestStack({ env: { GENERATION_DEBOUNCE_MS: '50', ...env } }));
  const { dir, redis } = world.stack;
  await loadSample(world.api, redis, `${dir}/secrets/masters`);
  await waitFor('the first generations', () => areGenerationsIdle(world.api), { limitMs: 60_000 });
  const cli = resources.use(await createBundledCli({ ...getStackEnv(world), DATA: dir }));
  await openShell(cli);
  return {
    world,
    reader: { cwd: cli.dir, env: cli.env, ...(isSoakTest ? {} : { forward: runInForwardingShell }) },
  };
}

describe('the examples in the manual', { timeout: 1_200_000 }, () => {
  for (const pages of PAGE_GROUPS) {
    test(`with ${pages[0]}`, async (t) => {
      await using resources = new AsyncDisposableStack();
      const { reader } = await openSample(resources);
      // The blocks below this heading are hooks, which hooks-docs.long.test.ts runs.
      const getPageOptions = (page: string) => (page === 'automation/hooks.md' ? { above: '## Events' } : {});
      for (const page of pages)
        await t.test(page, () => runPageExamples(page, { ...reader, ...getPageOptions(page) }));
    });
  }

  test('with the settings in security/teams.md', async () => {
    await using resources = new AsyncDisposableStack();
    const page = await readFile(new URL('../../docs/security/teams.md', import.meta.url), 'utf8');
    const [, json = '', yaml = ''] = /^```json\n(.*?)^```$.*^```yaml\n(.*?)^```$/msu.exec(page) ?? [];
    const { sign_in } = parse(yaml);
    assert.deepEqual(sign_in.teams, JSON.parse(json).teams);
    assert.ifError(zSignInBlock.safeParse(sign_in).error);
    const dir = resources.use(await tempDir('teams')).path;
    const { reader } = await openSample(resources, {
      SIGN_IN_FILE: await writePrivateFile(dir, 'teams.json', json),
    });
    await runPageExamples('security/teams.md', reader);
  });

  test('with additional or stopped servers', async (t) => {
    await using resources = new AsyncDisposableStack();
    const { world, reader } = await openSample(resources);
    await t.test('salt-box.md', { skip: mongodSkipReason }, async () => {
      const sourceUrl = `'${(await startSaltBox(resources)).replace('/?', '/saltbox?')}'`;
      await writePrivateFile(reader.cwd, 'saltbox.key', Buffer.alloc(32).toString('base64'));
      await runPageExamples('salt/salt-box.md', {
        ...reader,
        adapt: (command, run) => run(command.replace('mongodb://db-1:27017/saltbox', sourceUrl)),
      });
    });
    await world.stack.kms.kill('SIGTERM');
    await t.test('outages.md', () => runPageExamples('operate/outages.md', reader));
    await world.stack.api.kill('SIGTERM');
    await t.test('stores.md', () => runPageExamples('operate/stores.md', reader));
  });
});

import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createBundledCli, getStackEnv } from '@colonnade/test-support/cli/harness';
import { openShell, type Shell } from '@colonnade/test-support/cli/shell';
import { type Salt, startSalt } from '@colonnade/test-support/salt';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { findSaltSkipReason } from './full-stack.ts';

/** Sorts before `OTHER`, because the runner sends inventories in the order of their IDs. */
const PROTECTED = 'shop-1';
const OTHER = 'web-1';
const NEW_SITE = 'amsterdam-2';
const HELD_LOG_PATTERN = /the inventory of m1\/shop-1 is held by the protection prod\. .*: (colonnade .*)$/mu;

describe("a protection holds a minion's changed inventory", {
  skip: await findSaltSkipReason(),
  timeout: 1_200_000,
}, () => {
  const resources = new AsyncDisposableStack();
  let salt: Salt;
  let sh: Shell;
  let approverToken: string;
  let logMatch: RegExpExecArray;

  const readLog = () => readFile(path.join(salt.dir, 'master', 'log'), 'utf8');
  const getPillar = () => salt.saltCall('pillar.items', ...salt.unmask);
  const setSite = (site: string) => writeFile(path.join(salt.dir, 'etc', 'grains'), `site: ${site}\n`);

  before(async () => {
    const world = resources.use(await startTestStack());
    sh = await openShell(resources.use(await createBundledCli(getStackEnv(world))));
    const createToken = async (body: object) =>
      ((await world.api.call('POST', '/tokens', { ...body })).value as { token: string }).token;
    const { redisUser, redisPassword, token } = await world.addMaster('m1');
    const estate = createEstateWriter(world.api);
    await estate.collection('shop');
    await estate.minion('m1', PROTECTED, ['shop']);
    await estate.minion('m1', OTHER, []);
    approverToken = await createToken({ sub: 'lead', roles: ['viewer'] });
    await sh(`echo '{"properties": {"grains": {"site": "fra"}}}' > inventory.json
      colonnade review enable
      colonnade inventory send m1 ${PROTECTED} --file inventory.json
      colonnade pillar create lb --collection shop --as yaml --value "!ref 'colonnade:grains:site'"
      colonnade protection set prod --collection shop --approver lead --on-call lead --trust ci:tasks`);
    // This token is newer than the protection, so trusting its name is not enough.
    const inventoryToken = await createToken({ sub: 'sender', inventories_of: 'm1' });
    salt = resources.use(
      await startSalt({
        version: '3008',
        install: 'files',
        minion: PROTECTED,
        otherMinion: OTHER,
        secrets: { password: redisPassword, token, inventory: inventoryToken },
        colonnade: (file) => ({
          master: 'm1',
          host: world.stack.redis.host,
          port: world.stack.redis.port,
          username: redisUser,
          password_file: file('password'),
          token_file: file('token'),
          api_url: world.stack.api.url,
          inventory_token_file: file('inventory'),
          inventory_grains: ['site'],
        }),
        states: {},
      }),
    );
    await setSite(NEW_SITE);
  });
  after(() => resources.disposeAsync());

  test("the minion gets only a code, and the master's log has the cause and the fix", async () => {
    const { text } = await getPillar();
    assert.match(text, /COLONNADE_UNAVAILABLE/u);
    assert.doesNotMatch(text, /protection/u);
    logMatch = await waitFor(
      'the cause in the log',
      async () => HELD_LOG_PATTERN.exec(await readLog()) ?? undefined,
    );
    assert.ok(!(await readLog()).includes(NEW_SITE));
  });

  test('the runner lists the minion as failed, and continues with the others', async () => {
    const readClock = () => sh(`colonnade inventory get m1 ${OTHER} --json | jq -e .clock`);
    const earlier = await readClock();
    const { code, value, text } = await salt.saltRun('colonnade.inventory');
    assert.deepEqual(value, { sent: 1, failed: { [PROTECTED]: logMatch?.[0] }, retcode: 1 }, text);
    assert.equal(code, 1);
    assert.notEqual(await readClock(), earlier);
  });

  test('once the command from the log is approved, the minion gets its pillar', async () => {
    const [, proposal] = /Proposal (\w+) is pending/u.exec(await sh(String(logMatch[1]), 9)) ?? [];
    await sh(`(umask 077; echo '${approverToken}' > lead)
      COLONNADE_TOKEN_FILE=lead colonnade proposal approve ${proposal} --apply --yes`);
    assert.match((await getPillar()).text, new RegExp(`"lb": "${NEW_SITE}"`, 'u'));
    const { approvers, on_call, trusted } = JSON.parse(await sh('colonnade protection get prod --json'));
    assert.deepEqual([approvers, on_call, trusted], [['lead'], ['lead'], ['ci:tasks', 'sender:inventories']]);
  });
});

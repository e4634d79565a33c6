import assert from 'node:assert/strict';
import path from 'node:path';
import { before, test } from 'node:test';
import type { TestCli } from '@colonnade/test-support/cli/harness';
import type { TestStack } from '@colonnade/test-support/stack';

/** Tests how `secret` chooses a scope. It needs the master salt with its minion web-1, and adds a second master. */
export function testSecretScopes(getContext: () => { cli: TestCli; stack: TestStack }): void {
  const run = async (line: string, expectedCode = 0, env = {}) => {
    const { code, stdout, stderr } = await getContext().cli.pipe(line.split(' '), { stdin: 'value', env });
    assert.equal(code, expectedCode, `${line}\n${stdout}${stderr}`);
    return expectedCode === 0 ? stdout : stderr;
  };
  const listPlaces = async (name: string) =>
    JSON.parse(await run(`secret get ${name} --json`)).items.map(
      (value: { name: string; tgt_id: string }) =>
        `${value.name.replace('colonnade_secret/', '')} ${value.tgt_id}`,
    );

  before(async () => {
    await run('secret create db/password --master salt');
    await run('master create north --env stage');
  });

  test('with several masters, a new name needs one, whose collection is then created with its rule', async () => {
    assert.match(await run('secret create mq/password', 2), /add --master north or --master salt/u);
    await run('secret create mq/password --master nroth', 3);
    await run('secret create mq/password --master north');
    const { rule } = JSON.parse(await run('collection get north.secrets --json'));
    assert.deepEqual(rule, { field: 'master', op: 'eq', value: 'north' });
    await run('secret create mq/password --env stage');
    assert.deepEqual(await listPlaces('mq/password'), [
      'mq/password north.secrets',
      'mq/password;env=stage north.secrets',
    ]);
  });

  test('a name in several scopes is never guessed', async () => {
    await run('secret create db/password --master north');
    await run('secret create db/password --minion web-1');
    await run('secret create db/password2 --collection shop');
    for (const line of [
      'replace',
      'reveal',
      'rotate',
      'delete --yes',
      'move --to-base',
      'create --env stage',
    ])
      assert.match(
        await run(`secret ${line} db/password`, 2),
        /add one of these:\n +--collection north\.secrets\n +--collection salt\.secrets\n +--minion web-1 --master salt\n$/u,
      );
    await run('secret replace db/password --master north');
    assert.equal((await listPlaces('db/password')).length, 3);
  });

  test('a missing value, a misspelled name and the name of a pillar get advice', async () => {
    assert.match(
      await run('secret replace mq/password --env dev', 3),
      /--env base \(the shared value\) or --env stage/u,
    );
    assert.match(await run('secret delete mq/password --yes', 2), /has several values; add --env base/u);
    assert.match(await run('secret get mq/pasword', 3), /did you mean mq\/password\?/u);
    assert.match(await run('secret get colonnade_secret/mq/password', 2), /without colonnade_secret\//u);
    assert.match(await run('secret create mq/user --value x', 2), /--value-file/u);
  });

  test('a move takes all values or none, and --env picks one', async () => {
    await run('secret create mq/password --env stage --collection shop');
    assert.match(await run('secret move mq/password --master north --to-collection shop', 5), /\/pillars\//u);
    await run('secret move mq/password --collection shop --env stage --to-minion web-1 --force');
    assert.deepEqual(await listPlaces('mq/password'), [
      'mq/password north.secrets',
      'mq/password;env=stage north.secrets',
      'mq/password;env=stage web-1',
    ]);
  });

  test('the API moves only values of the same secret along', async () => {
    const findValue = async (line: string) => JSON.parse(await run(`secret get ${line} --json`)).items[0];
    const { pid, etag } = await findValue('mq/password --master north');
    for (const line of ['db/password --master north', 'mq/password --minion web-1']) {
      const body = { tgt_type: 'root', other_values: [(await findValue(line)).pid] };
      await assert.rejects(
        getContext().stack.api.call('POST', `/pillars/${pid}/move`, body, { 'if-match': etag }),
        /must list other values of this secret/u,
      );
    }
  });

  test("--minion rotates one host's value of a secret in a wider scope", async () => {
    await run('secret create backup --master salt --generate {"type":"password","per":"minion"}');
    const { stderr } = await getContext().cli.pipe(['secret', 'rotate', 'backup', '--minion', 'web-1']);
    assert.match(stderr, /is replaced for salt\/web-1 only/u);
  });

  test('a narrow role works with the values that it sees, and says where a new name goes', async () => {
    await run('token create shopper --scope editor:collections=shop --save shopper');
    const env = { COLONNADE_TOKEN_FILE: path.join(getContext().cli.dir, 'shopper/token') };
    const refusal = await run('secret create shop/key', 2, env);
    assert.match(refusal, /add --collection ID \(you can see shop\)/u);
    await run('secret create shop/key --collection shop', 0, env);
    await run('secret replace shop/key', 0, env);
    assert.doesNotMatch(await run('secret get db/password', 3, env), /north|salt/u);
  });
}

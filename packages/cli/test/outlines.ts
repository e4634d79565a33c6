import assert from 'node:assert/strict';
import { mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { type TestCli, writePrivateFile } from '@colonnade/test-support/cli/harness';
import { runAsOnTerminal } from '@colonnade/test-support/cli/in-process';

/** Tests of secret fields, references and generated values. They need the collection `shop` with the minion `web-1`. */
export function testOutlines(cli: () => TestCli): void {
  /**
   * Runs a command on a pillar in `shop`.
   * @returns standard output followed by standard error
   */
  const run = async (line: string, { code = 0, stdin = '', env = {} } = {}) => {
    const target = /^(?:explain|import)/u.test(line) ? [] : ['--collection', 'shop'];
    const result = await cli().pipe([...line.split(' '), ...target], { stdin, env });
    assert.equal(result.code, code, `${line}: ${result.stdout}${result.stderr}`);
    return result.stdout + result.stderr;
  };
  const create = (name: string, stdin: string) => run(`pillar create ${name} --as yaml`, { stdin });
  const assertRefused = async (line: string, code: number, expected: RegExp, stdin = '') =>
    assert.match(await run(line, { code, stdin }), expected);

  test('a file with tags keeps its secrets while plain fields change', async () => {
    const createOutput = await create(
      'pg',
      'port: 5432\npassword: !secret "s3" # note\n6379: 18446744073709551615\n',
    );
    assert.match(
      createOutput,
      /value +\{"port": 5432, "password": !sealed \w{12}, 6379: 18446744073709551615\}/u,
    );
    assert.match(createOutput, /\nthe secret field password is saved: text, 2 characters/u);
    await run('pillar set pg --field port --value 5433');
    assert.equal(await run('pillar get pg --field port'), '5433\n');
    const setOutput = await run('pillar set pg --as yaml', { stdin: 'port: 1\npassword: !secret\n' });
    assert.match(setOutput, /password is unchanged/u);
    assert.equal(await run('pillar reveal pg --field password'), 's3');
    await run('pillar replace pg --field password', { stdin: 'a\r\nb\n' });
    assert.equal(await run('pillar reveal pg --field password'), 'a\r\nb\n');
  });

  test('refuses changes that would lose a secret field, and suggests the right command', async () => {
    await create('kept', '{port: 1, password: !secret one}');
    await assertRefused('pillar set kept --field password --value x', 5, /replace --field/u);
    await assertRefused('pillar set kept --value 1', 5, /use --field/u);
    await assertRefused(
      'pillar set kept --as yaml',
      2,
      /drop the secret at password: add --yes/u,
      '{a: !text b}',
    );
    await assertRefused(
      'pillar set kept --as yaml --yes',
      2,
      /at a:0 is empty.*!sealed ID/u,
      'a:\n- !secret\n',
    );
    await assertRefused(
      'pillar set kept --as yaml --yes',
      5,
      /password is secret, and an edit can't make it plain/u,
      '{a: !text b, password: x}',
    );
    await create('piped', '{6379: a}');
    await assertRefused(
      'pillar set piped --as json',
      5,
      /would become ordinary keys/u,
      await run('pillar get piped --value-only'),
    );
    await assertRefused('pillar replace kept', 5, /--field password/u, 'x');
    await assertRefused('pillar replace kept --field port', 5, /not a secret field/u, 'x');
    await assertRefused(
      'pillar replace kept --field password --as json',
      7,
      /holds a single string/u,
      'null',
    );
    await assertRefused('pillar seal kept', 5, /seal --field/u);
    await assertRefused('pillar unseal kept --yes', 5, /unseal --field/u);
    await assertRefused('pillar get kept --field prot', 3, /no field prot/u);
    await assertRefused('pillar set kept --field port:x --value 1', 2, /port is not a mapping/u);
    await assertRefused('pillar set kept --ref a --value 1', 2, /--ref or --value, not both/u);
    assert.equal(await run('pillar reveal kept --field password'), 'one');
  });

  test('prompts for a new secret field', async () => {
    await writePrivateFile(cli().dir, 'asked.yaml', 'pin: !secret\n');
    const args = 'pillar create asked --collection shop --value-file asked.yaml'.split(' ');
    const keystrokes = ['Secret for pin: ', 'again: '].map((expect) => ({ expect, send: 'hunter2\r' }));
    const { code, output } = await cli().terminal(args, { keystrokes });
    assert.equal(code, 0, output);
    assert.doesNotMatch(output, /hunter2/u);
    assert.equal(await run('pillar reveal asked --field pin'), 'hunter2');
  });

  test('a field of a plain pillar is set, sealed and unsealed', async () => {
    await create('nginx', '{workers: 4, "!odd": 1, auth: {pin: 12, on_call: [ann]}}');
    assert.match(await run('pillar set nginx --field workers --value 24'), /is_secret +false/u);
    await assertRefused('pillar seal nginx --field auth', 2, /history of nginx will be permanently removed/u);
    await run('pillar seal nginx --field auth --yes');
    assert.doesNotMatch(await run('history nginx'), /ann/u);
    await run('pillar unseal nginx --field auth --yes');
    const expectedJson = '{"workers":24,"!odd":1,"auth":{"pin":12,"on_call":["ann"]}}\n';
    assert.equal(await run('pillar get nginx --value-only'), expectedJson);
  });

  test('a whole secret becomes an outline in one write', async () => {
    await run('pillar create legacy --secret --as yaml', { stdin: '{user: app, password: hunter2}' });
    await assertRefused('pillar set legacy --field user --value x', 5, /unseal --except/u);
    await assertRefused('pillar set legacy --hidden --json', 5, /secret_immutable.*with --secret --hidden/su);
    await assertRefused('pillar unseal legacy --except pasword --yes', 3, /no field pasword/u);
    assert.match(await run('pillar unseal legacy --except password --yes'), /"app", "password": !sealed/u);
    assert.doesNotMatch(await run('history legacy'), /hunter2/u);
    assert.equal(await run('pillar reveal legacy --field password'), 'hunter2');
  });

  test('a binary file comes back byte for byte', async () => {
    const bytes = Buffer.from([0, 255, 10, 200, 10]);
    await writeFile(path.join(cli().dir, 'keytab'), bytes);
    await assertRefused('pillar create keytab --secret --value-file keytab', 7, /--as binary/u);
    assert.match(
      await run('pillar create keytab --secret --value-file keytab --as binary'),
      /binary, 5 bytes/u,
    );
    await run('pillar reveal keytab --output-file keytab.out');
    assert.deepEqual(await readFile(path.join(cli().dir, 'keytab.out')), bytes);
    const args = 'pillar reveal keytab --collection shop'.split(' ');
    const { output } = await runAsOnTerminal(args, { env: cli().env, cwd: cli().dir });
    assert.equal(output, '!!binary "AP8KyAo="\n');
  });

  test('a generated value is dropped only after confirmation', async () => {
    await create('mail', '{port: 25}');
    assert.match(
      await run('pillar set mail --field a --generate password --hidden'),
      /\(hidden\) .*generated: a/su,
    );
    const password = await run('pillar reveal mail --field a');
    const expected = /drop the generated value at a, and generate a new one at b: add --yes/u;
    await assertRefused('pillar set mail --as yaml', 2, expected, 'b: !generate password');
    assert.match(
      await run('pillar set mail --visible'),
      /value +\{"port": 25, "a": !generate \{"type": "password"\}\}/u,
    );
    assert.equal(await run('pillar reveal mail --field a'), password);
  });

  test('the editor moves a secret with its list item, and rejects a secret typed in plain text', async () => {
    await create('users', '[!secret one, !secret two]');
    await run('pillar edit users', { env: { EDITOR: "sed -i '1{h;d};2G'" } });
    assert.equal(await run('pillar reveal users --field 0'), 'two');
    const env = { EDITOR: "sed -i '$a- !secret hunter2'", TMPDIR: cli().dir };
    const output = await run('pillar edit users', { code: 2, env });
    assert.match(output, /^2: secrets do not belong in this file/u);
    assert.doesNotMatch(
      await readFile(/your edits are saved in (\S+)/u.exec(output)?.[1] ?? '', 'utf8'),
      /hunter2/u,
    );
    const asComment = { ...env, EDITOR: "sed -i '$a- !secret #hunter2'" };
    assert.match(
      await run('pillar edit users', { code: 2, env: asComment }),
      /line 3: a comment after .*the file was deleted/su,
    );
    const withComma = { ...env, EDITOR: "sed -i '$a- [!secret hunter,2]'" };
    assert.match(
      await run('pillar edit users', { code: 2, env: withComma }),
      /line 3: a comma .*the file was deleted/su,
    );
  });

  test('the editor refuses a lookup secret that YAML truncates, and keeps no copy of it', async () => {
    await create('colonnade_secret/edited', 'pin: one');
    const edit = 'pillar edit colonnade_secret/edited';
    assert.match(await run(edit, { env: { EDITOR: 'true' } }), /nothing was changed/u);
    assert.match(
      await run(edit, { code: 2, env: { EDITOR: "sed -i '$aword: ab #cd'" } }),
      /line 2: a comment after .*the file was deleted/su,
    );
    await run('pillar delete colonnade_secret/edited --yes');
  });

  test('the editor keeps a refused draft, unless it may contain a secret', async () => {
    const countDrafts = async (name: string, script: string, code = 5) => {
      const TMPDIR = await mkdtemp(path.join(cli().dir, 'drafts-'));
      await run(`pillar edit ${name} --yes`, { code, env: { EDITOR: `sed -i '${script}'`, TMPDIR } });
      return (await readdir(TMPDIR)).length;
    };
    const addBrokenReference = '$aword: hunter2\\nhost: !ref nowhere';
    for (const name of ['colonnade_secret/refused', 'refused']) await create(name, 'pin: !secret one');
    assert.equal(await countDrafts('refused', '$ahost: !ref nowhere'), 1);
    assert.equal(await countDrafts('colonnade_secret/refused', addBrokenReference), 0);
    assert.equal(await countDrafts('refused', 's/!sealed.*/hunter2\\nhost: !ref nowhere/'), 0);
    assert.equal(await countDrafts('refused', '$adb_password: hunter2', 7), 0);
    assert.equal(await countDrafts('refused', '$adb_password: hunter2\\nports: [1', 2), 0);
    assert.equal(await countDrafts('refused', '$aports: [1', 2), 1);
    assert.equal(await countDrafts('refused', '$ahost: !ref nowhere # password: hunter2'), 0);
    for (const name of ['colonnade_secret/refused', 'refused']) await run(`pillar delete ${name} --yes`);
  });

  test('undo switches between plain values and outlines, and mentions an earlier secret', async () => {
    await create('back', '{host: a}');
    await run('pillar set back --field host --text b');
    assert.match(await run('diff back'), /\n- \/host: "a"\n\+ \/host: !text "b"\n$/u);
    assert.match(await run('pillar undo back --yes'), /is_secret +false/u);
    for (const stdin of ['one', 'two']) await run('pillar set back --field pin --secret', { stdin });
    await assertRefused('pillar undo back', 2, /bring back the earlier secret at pin, .*add --yes/u);
    assert.match(
      await run('pillar undo back --yes'),
      /warning: this brought back the earlier secret at pin/u,
    );
    assert.equal(await run('pillar reveal back --field pin'), 'one');
    await create('back_whole', '!secret one');
    await run('pillar replace back_whole', { stdin: 'two' });
    await assertRefused('pillar undo back_whole', 2, /bring back the earlier secret, which/u);
  });

  test('explain shows a row for each field, including in a preview', async () => {
    await writePrivateFile(
      cli().dir,
      'web-1.yaml',
      'app: {host: !ref "db:host", password: !secret one, 80: "1"}',
    );
    await run('pillar create db --hidden --value {"host":"db-1.example"}');
    await run('import --minion-yaml web-1.yaml --master salt --yes');
    const explanation = await run('explain web-1');
    assert.match(explanation, /app:host +db-1\.example +minion web-1, from db:host in collection shop\n/u);
    assert.match(explanation, /app:password +\*{7} +minion web-1\n.*app:80 +"1" /u);
    assert.match(explanation, /^db:host .*\(hidden/mu);
    const change = '- {op: set, tgt_type: root, name: next, value: {a: !ref "db:port", b: !secret two}}';
    await writePrivateFile(cli().dir, 'next.yaml', change);
    assert.match(
      await run('explain web-1 --with next.yaml --name next'),
      /next:a +\(broken\) +base.*db:port/u,
    );
  });

  test('text with a tag is refused if it would leave a secret readable', async () => {
    const text = 'p: !secret abc\nport: 1\n';
    await writePrivateFile(cli().dir, 'state.sls', text);
    await assertRefused('pillar create state --value-file state.sls', 7, /readable.*--as yaml.*--as text/u);
    await run('pillar create state --value-file state.sls --as text');
    await assertRefused('pillar set state', 7, /standard input is read as text/u, text);
    assert.match(await run('pillar set state', { stdin: '!ref db:host' }), /warning: .* contains !ref/u);
  });

  test("a rotation says what it replaced, and a reveal mentions a minion's own value", async () => {
    await create('turn', '{all: !generate password, own: !generate {type: password, per: minion}}');
    assert.match(await run('pillar rotate turn --field all'), /turn:all is replaced for all minions/u);
    const rotateOutput = await run('pillar rotate turn --field own --minion salt/web-1');
    assert.match(rotateOutput, /turn:own is replaced for salt\/web-1 only; .* cannot be undone/u);
    const advice = await run('pillar reveal turn --field own', { code: 5 });
    const command = /"colonnade (.*)"/u.exec(advice)?.[1] ?? '';
    const revealResult = await cli().pipe(
      command.replace('MINION', 'web-1').replace('MASTER', 'salt').split(' '),
    );
    assert.equal(revealResult.code, 0, revealResult.stderr);
    assert.match(await run('pillar rotate turn --field own'), /in the background/u);
  });

  test('an undo says that a dropped value does not come back', async () => {
    await create('dropped', '{pw: !generate password}');
    await run('pillar rotate dropped --drop-previous');
    await assertRefused('pillar undo dropped', 2, /^(?!.*bring back).*add --yes/su);
    const output = await run('pillar undo dropped --yes');
    assert.match(output, /dropped:pw gets a new value/u);
    assert.doesNotMatch(output, /brought back/u);
  });

  test('a restore warns of an earlier whole secret', async () => {
    const createOutput = await run('pillar create whole --secret', { stdin: 'one' });
    await run('pillar replace whole', { stdin: 'two' });
    const restored = await run(`pillar restore whole --clock ${/clock +(\d+)/u.exec(createOutput)?.[1]}`);
    assert.match(restored, /warning: this brought back the earlier secret,/u);
  });

  test('tables show whether a pillar has secret fields, and trim a long outline to the part that changed', async () => {
    await run('pillar create bare --hidden --value 1');
    await create('wide', `{note: ${'x'.repeat(80)}, pin: !secret {value: 1}}`);
    assert.match(await run('pillar replace wide --field pin', { stdin: '1234' }), /is saved: number/u);
    await assertRefused('pillar replace wide --field pin', 2, /will change from a number to text/u, 'abc');
    await run('pillar replace wide --field pin --yes', { stdin: 'abc' });
    assert.match(
      await run('pillar set wide --field pin --secret --yes', { stdin: '1234' }),
      /looks like a number.*--as json/u,
    );
    assert.match(await run('pillar list'), /^(?=.* bare +no\n)(?=.* wide +fields\n)/su);
    const history = await run('history wide');
    assert.match(history, /\{"pin": !sealed \w{12}, /u);
    assert.doesNotMatch(history, /x{60}/u);
  });

  test('a file of records may have tags', async () => {
    const record = 'kind: pillar\ntgt_type: collection\ncollection_id: shop\nname: filed\n';
    await writePrivateFile(cli().dir, 'filed.yaml', `${record}outline: {80: !secret one}\n`);
    assert.match(
      await run('import filed.yaml --dry-run --effects'),
      /^PATH +BEFORE +AFTER +COUNT +MINIONS\nfiled +\{80: "\*{7}"\} \(secret gained\) +\d+ /mu,
    );
    await run('import filed.yaml --yes');
    assert.equal(await run('pillar reveal filed --field 80'), 'one');
  });

  test('CSV masks an outline, and its import skips it', async () => {
    await create('linked', '{a: !text b}');
    const { stdout } = await cli().pipe('pillar list --name linked --csv'.split(' '));
    assert.match(stdout, /,linked,outline,\*{7},/u);
    await writePrivateFile(cli().dir, 'linked.csv', stdout);
    await assertRefused(
      'import linked.csv --dry-run',
      2,
      /:2: skipped: a table cannot hold a value with markers/u,
    );
  });
}

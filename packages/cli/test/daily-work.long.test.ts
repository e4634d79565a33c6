import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFile, mkdir, readFile } from 'node:fs/promises';
import http from 'node:http';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { generateByteExactFiles } from '@colonnade/test-support/byte-exact-files';
import {
  createBundledCli,
  getStackEnv,
  type TestCli,
  writePrivateFile,
} from '@colonnade/test-support/cli/harness';
import { runAsOnTerminal } from '@colonnade/test-support/cli/in-process';
import { startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { valueToYaml } from '@colonnade/value';
import { formatCsvLine } from '../src/terminal/csv.ts';

const ESTATE = [
  { kind: 'collection', id: 'shop', name: '=Shops' },
  ...['east', 'west'].map((id) => ({ kind: 'master', id, envs: ['dev'] })),
  ...['web-1', 'web-2', 'web-$(x)', 'db-1'].map((id) => ({ kind: 'minion', master: 'east', id })),
  { kind: 'minion', master: 'west', id: 'web-1' },
  { kind: 'pillar', tgt_type: 'collection', collection_id: 'shop', name: 'motd', value: { z: 'ü', a: 1 } },
  { kind: 'pillar', tgt_type: 'minion', master: 'east', minion_id: 'db-1', name: 'port', value: '80' },
  { kind: 'pillar', tgt_type: 'root', name: 'pin', value: 'hidden', is_secret: true },
];

describe("an operator's daily work", () => {
  const resources = new AsyncDisposableStack();
  let stack: TestStack;
  let cli: TestCli;
  /** @returns standard output, or standard error if the command is expected to fail */
  const run = async (line: string, code = 0, stdin = '') => {
    const result = await cli.pipe(line.split(' '), { stdin });
    assert.equal(result.code, code, `${line}: ${result.stdout}${result.stderr}`);
    return code === 0 ? result.stdout : result.stderr;
  };
  const waitForAuditRecord = (pattern: RegExp) =>
    waitFor(`a record with ${pattern}`, async () =>
      pattern.test(await readFile(stack.stack.auditLog, 'utf8')),
    );

  before(async () => {
    stack = resources.use(await startTestStack());
    cli = resources.use(await createBundledCli(getStackEnv(stack)));
    await writePrivateFile(cli.dir, 'estate.json', JSON.stringify(ESTATE));
    await run('import estate.json --yes');
  });
  after(() => resources.disposeAsync());

  test('the audit log lists each pillar in an import or a scope restore, and marks dry runs', async () => {
    await run('scope restore base --at 0 --yes');
    await waitForAuditRecord(/"name":"pin".*"verb":"delete"/u);
    const lines =
      /^TIME .*\n.* create +pillars\/root\/pin +200 by \/import .*\n.* delete +pillars\/root\/pin +200 by \/scopes\/restore .*\n$/u;
    await waitFor('the journal', async () =>
      (await cli.pipe(['audit', 'find', '--verb', 'delete'])).stdout.includes('pin'),
    );
    const find = async (line: string) => (await cli.pipe(`audit find ${line}`.split(' '))).stdout;
    assert.match(await find('--name pin --writes'), lines);
    assert.match(
      await find('--resource pillars/import --table'),
      /^TIME .*\n.* 200 dry run .*\n.* 200 {2}.*\n$/u,
    );
    assert.match(await find('--resource pillars/import'), / pillars\/import\(dry-run\) {2}200 /u);
    const writes = await find('--writes');
    assert.match(writes, /minions\/east\/db-1/u);
    assert.equal(writes.match(/ scopes\/restore /gu)?.length, 1, writes);
  });

  test('a deleted pillar is found and restored by its name', async () => {
    assert.match(await run('pillar deleted'), /root +pin .* \*{7}\n$/u);
    assert.match(await run('pillar get pin --root', 3), /bootstrap-admin deleted it at/u);
    await run('pillar restore pin --root');
    assert.equal(await run('pillar reveal pin --root'), 'hidden');
    assert.match(await run('pillar restore pin --root', 2), /is not deleted/u);
  });

  test("the audit log shows a pillar's minion", async () => {
    const pillar = 'port --minion web-1 --master west';
    await run(`pillar create ${pillar} --value 81`);
    await run(`pillar delete ${pillar} --yes`);
    const find = async () => (await cli.pipe('audit find --name port --writes'.split(' '))).stdout;
    await waitFor('the deletion', async () => / delete .* 204 /u.test(await find()));
    assert.deepEqual((await find()).match(/\w+ +pillars\/minion\/port of \S+/gu), [
      'create  pillars/minion/port of east/db-1',
      'create  pillars/minion/port of west/web-1',
      'delete  pillars/minion/port of west/web-1',
    ]);
  });

  test('deleting an override shows the values that result if its scope keeps merging', async () => {
    const minion = '--minion web-2 --master east';
    await run('pillar create app --base --value {"debug":true,"port":1}');
    await run('pillar create app --env dev --value {"port":2}');
    await run(`pillar create colonnade_merge ${minion} --value {"app":"deep"}`);
    await run(`pillar create app ${minion} --value {"port":8080}`);
    const remove = async (target: string) =>
      (await cli.pipe(`pillar delete app ${target} --yes`.split(' '))).stderr;
    const warning = await remove(minion);
    assert.match(warning, /colonnade_merge .* still has app: deep/u);
    assert.match(warning, /app:port +8080 \S+ 1 .*web-2/u);
    assert.match(warning, /web-2 then gets: \{"debug": ?true, ?"port": ?1\}/u);
    assert.doesNotMatch(await remove('--env dev'), /deep/u);
    await run('pillar delete app --base --yes');
    await run(`pillar delete colonnade_merge ${minion} --yes`);
  });

  test('undo reverts a creation, a deletion, a value, a rename and a move', async () => {
    const originalPattern = /name +motd\ntgt_type +collection\n[\s\S]*value +\{"z":"ü","a":1\}/u;
    assert.match(await run('pillar undo motd --collection shop', 2), /delete motd: add --yes/u);
    for (const [change, pillar] of [
      ['undo motd --collection shop --yes', 'motd --collection shop'],
      ['set motd --collection shop --value other', 'motd --collection shop'],
      ['rename motd banner --collection shop', 'banner --collection shop'],
      ['move motd --collection shop --to-root', 'motd --root'],
      ['move motd --collection shop --to-env dev', 'motd --env dev'],
    ]) {
      await run(`pillar ${change}`);
      assert.match(await run(`pillar undo ${pillar} --yes`), originalPattern, change);
    }
    assert.match(await run('diff motd --collection shop'), /moved from env:dev to collection:shop/u);
  });

  test('many minions join and leave a collection, or none if one is unknown', async () => {
    assert.match(await run('minion add east db-1 wbe-2 --collection shop', 3), /did you mean web-2\?/u);
    assert.match(await run('minion add east db-1 --collection shop --dry-run'), /east +db-1 +- +shop\n/u);
    await run('minion add * web-? --collection shop');
    await run(
      'minion remove east - --collection shop --yes',
      0,
      '\ufeffweb-1\r\n\r\n# no member\r\nweb-$(x)\r\n',
    );
    assert.match(
      await run('minion list --collection shop --csv'),
      /^MASTER,ID,.*\neast,web-2,shop,.*\nwest,web-1,shop,.*\n$/u,
    );
  });

  test('a minion gets the memberships of another one, whether or not it is registered', async () => {
    assert.match(
      await run('minion add east db-1 web-7 --like web-2'),
      /db-1 +- +shop\neast +web-7 +- +shop\n/u,
    );
    assert.match(
      await run('minion list east --collection shop --csv'),
      /db-1,shop.*web-2,shop.*web-7,shop/su,
    );
    await run('minion remove east db-1 --collection shop --yes');
    await run('minion delete east web-7 --yes');
  });

  test('the list of minions shows memberships by rule', async () => {
    await run('collection rule set shop --file -', 0, '{field: minion_id, op: eq, value: db-1}');
    assert.match(await run('minion list --search db-'), /BY RULE\neast +db-1 +- +\S+ +shop\n$/u);
    await run('collection rule delete shop --yes');
  });

  test('the CSV output of a list imports with no changes', async () => {
    for (const [kind, unchanged] of Object.entries({ pillar: 2, minion: 5, collection: 1 })) {
      await writePrivateFile(cli.dir, 'list.CSV', await run(`${kind} list --csv`));
      const { counts } = JSON.parse(await run('import list.CSV --dry-run --json'));
      assert.deepEqual(counts[`${kind}s`], { created: 0, updated: 0, unchanged });
    }
    const output = await run(
      'import - --format csv --yes',
      7,
      'target;name;value\n\ncollection:none;db_password;x',
    );
    assert.match(output, /line 3/u);
  });

  test('the audit log shows a search without its text', async () => {
    await run('minion list --search leaked-text');
    await waitForAuditRecord(/\/minions\?[^"]*search=\*{7}/u);
    assert.doesNotMatch(await readFile(stack.stack.auditLog, 'utf8'), /leaked-text/u);
  });

  test('completes names, and suggests the right one after a typo', async () => {
    assert.equal(await run('__complete minion get east we'), 'web-1\tminion\nweb-2\tminion\n');
    assert.equal(await run('__complete pillar get --collection shop mo'), 'motd\tpillar\n');
    assert.equal(await run('__complete pillar get motd --collection '), 'shop\tcollection\n');
    assert.match(await run('pillar get mtod --collection shop', 3), /did you mean motd\?/u);
    assert.match(await run('minion get eats web-1', 3), /did you mean east\?/u);
    assert.match(await run('minion set east web-9 --collection shpo', 7), /did you mean shop\?/u);
    assert.match(await run('explain db', 3), /did you mean db-1\?/u);
    assert.match(await run('explain web-1', 2), /add --master east or --master west/u);
  });

  test('"help COMMAND" is the same as "COMMAND --help"', async () => {
    assert.equal(await run('help pillar create'), await run('pillar create --help'));
    assert.match(await run('help'), /Options and examples: colonnade COMMAND --help/u);
  });

  test('"help" never runs a command, and reports an unknown one', async () => {
    const help = await run('pillar create --help');
    for (const rest of ['unwanted --value', '-- unwanted'])
      assert.equal(await run(`help pillar create ${rest}`), help);
    assert.match(await run('help pilar', 2), /did you mean "pillar"/u);
    assert.match(await run('help pillar creat', 2), /did you mean "create"/u);
    assert.equal(await run('help help'), await run('help'));
  });

  test('explain finds the master, and a terminal in the C locale gets ASCII', async () => {
    for (const words of [
      ['explain', '--help'],
      ['explain', '--größe'],
    ])
      assert.match((await cli.terminal(words, { env: { LC_ALL: 'C' } })).output, /^\p{ASCII}+$/u);
    const { output } = await cli.terminal(['explain', 'web-2'], { env: { LC_ALL: 'C' } });
    assert.match(output, /web-2 of east[\s\S]*motd:z +"\\u00fc"/u);
  });

  test('a likely secret is refused until it is marked as secret or not secret', async () => {
    const create = 'pillar create db_password --root --value Xk39fjq02LmZ';
    const refusal = await run(create, 7);
    assert.match(refusal, /db_password looks like a secret.* --secret.* --not-secret/u);
    assert.doesNotMatch(refusal, /Xk39/u);
    await run(`${create} --not-secret`);
    assert.match(await run('pillar set db_password --root --value other', 7), /--not-secret/u);
    await run('pillar set db_password --root --field= --secret', 0, 'other');
    await run('pillar delete db_password --root --yes');

    await writePrivateFile(cli.dir, 'any.json', '{}');
    await run('template create ship --schema any.json');
    await writePrivateFile(cli.dir, 'values.yaml', 'token: hunter2');
    assert.match(await run('template defaults ship --values values.yaml', 7), /--secrets.*--not-secret/u);
    await run('template defaults ship --secrets values.yaml');
    assert.match(
      await run('template defaults ship --values values.yaml --not-secret', 5),
      /token is secret/u,
    );
    await run('template delete ship --yes');

    await writePrivateFile(cli.dir, 'cache-1.yaml', 'cache_password: hunter2\nmap_key: size');
    const load = 'import --minion-yaml cache-1.yaml --master east --yes';
    const { code, stdout, stderr } = await cli.pipe(load.split(' '));
    assert.equal(code, 7);
    assert.match(stdout, /cache_password looks like a secret.*map_key looks like a secret/su);
    assert.doesNotMatch(stdout + stderr, /hunter2/u);
    await run(`${load} --secret cache_password --not-secret map_*`);
    const list = await run('pillar list --minion cache-1 --master east');
    for (const row of [/cache_password +yes/u, /map_key +no/u]) assert.match(list, row);
  });

  /** @returns standard error of a command that succeeds */
  const runForStderr = async (line: string, stdin = '') => {
    const { code, stderr } = await cli.pipe(line.split(' '), { stdin });
    assert.equal(code, 0, `${line}: ${stderr}`);
    return stderr;
  };

  test('an SSH key, a PEM chain and a CRLF file survive a file, a pipe and an import unchanged', async () => {
    for (const [name, text] of Object.entries(await generateByteExactFiles())) {
      const record = { kind: 'pillar', tgt_type: 'root', name, value: text, is_secret: true };
      await writePrivateFile(cli.dir, name, text);
      await writePrivateFile(cli.dir, 'one.json', JSON.stringify(record));
      await writePrivateFile(cli.dir, 'one.yaml', valueToYaml(record));
      await writePrivateFile(
        cli.dir,
        'one.csv',
        `target,name,value,secret\r\n${formatCsvLine(['root', name, text, 'yes'])}\r\n`,
      );
      for (const line of [
        `pillar create ${name} --root --secret --value-file ${name}`,
        `pillar replace ${name} --root`,
        ...['json', 'yaml', 'csv'].map((extension) => `import one.${extension} --replace-secrets --yes`),
      ]) {
        await run(line, 0, text);
        assert.equal(await run(`pillar reveal ${name} --root`), text, line);
      }
      await run(`pillar create plain_${name} --root --value-file ${name} --not-secret`);
      assert.equal(JSON.parse(await run(`pillar get plain_${name} --root --value-only`)), text);
    }
  });

  test('empty input replaces nothing unless the empty string is given explicitly', async () => {
    await run('pillar create token --root --secret', 0, 'kept');
    await run('pillar create ntp --root --value kept');
    for (const file of ['empty.yaml', 'empty.txt']) {
      await writePrivateFile(cli.dir, file, '');
      assert.match(await run(`pillar set ntp --root --value-file ${file}`, 7), /is empty/u);
    }
    for (const stdin of ['', '\n'])
      assert.match(await run('pillar replace token --root', 7, stdin), /is empty/u);
    assert.equal((await cli.pipe('pillar edit ntp --root'.split(' '), { env: { EDITOR: ': >' } })).code, 7);
    assert.equal(await run('pillar reveal token --root'), 'kept');
    assert.match(await run('pillar get ntp --root'), /"kept"/u);
    assert.match(await runForStderr('pillar replace token --root --as json', '""'), /text, 0 characters/u);
  });

  test('a secret keeps its type, unless the change is confirmed', async () => {
    const replace = 'pillar replace db --root';
    assert.match(
      await runForStderr('pillar create db --root --secret --as json', '{"a":1}'),
      /: mapping, 1 key\n$/u,
    );
    assert.equal(await runForStderr(replace, '{"a":1,"b":2}\n'), 'the secret is saved: mapping, 2 keys\n');
    assert.match(
      await runForStderr(replace, '{"a":1.10}'),
      /^warning: the new value, line 1: an unquoted value \D*\nthe secret is saved: mapping, 1 key\n$/u,
    );
    const broken = await run(replace, 7, '{"user":"a","password":"Xy12",}\n');
    assert.match(broken, /not valid JSON: a comma before the closing bracket \(line 1, column 30\)/u);
    assert.doesNotMatch(broken, /Xy12/u);
    assert.match(await run(replace, 7, '[1]'), /text that looks like a list; .* --as json/u);
    assert.match(
      await run(replace, 2, 'password\n'),
      /the secret will change from a mapping to text\. .*--yes/u,
    );
    assert.match(
      await runForStderr(`${replace} --yes`, 'password\n'),
      /: text, 8 characters; it was a mapping\n$/u,
    );
    await writePrivateFile(
      cli.dir,
      'db.yaml',
      // A hundred other warnings come earlier in the file.
      `{kind: pillar, tgt_type: root, name: flags, value: [${'no, '.repeat(100)}]}\n---\n` +
        'kind: pillar\ntgt_type: root\nname: db\nis_secret: yes\nvalue: 12345',
    );
    const { stdout, stderr } = await cli.pipe('import db.yaml --replace-secrets --dry-run'.split(' '));
    assert.match(stdout, /secret: number/u);
    assert.match(stderr, /^warning: line \d: the secret will change from text to a number\n/u);
    assert.match(stderr, /\nwarning: line 1: the unquoted value in column 53 becomes a boolean/u);
    assert.match(stderr, /: 2 more warnings are not shown/u);
    assert.doesNotMatch(stdout + stderr, /12_?345/u);
  });

  test('a terminal shows the full reason for a refused row', async () => {
    await writePrivateFile(cli.dir, 'bad.csv', 'target,name,value\ncollection:no-such-collection,a,1\n');
    const { output } = await cli.terminal(['import', 'bad.csv', '--dry-run'], { columns: 40 });
    assert.match(output, /refused: line 2\b[^…\n]{25,}$/mu);
    assert.doesNotMatch(output, /KIND/u);
  });

  test('an import refuses a secret that YAML truncates, and says that it wrote nothing', async () => {
    const pillar = (name: string, extraFields: string) =>
      `kind: pillar\ntgt_type: root\nname: ${name}\n${extraFields}\n---\n`;
    const records = [
      pillar('cut', 'is_secret: true # note\nvalue: abc #Xy12'),
      pillar('open', 'value: abc # note'),
      'kind: nothing',
    ];
    await writePrivateFile(cli.dir, 'cut.yaml', records.join(''));
    const { code, stdout, stderr } = await cli.pipe('import cut.yaml --yes'.split(' '));
    assert.equal(code, 7);
    assert.match(stdout + stderr, /line 5: a comment after .*pillars: 1 new.*\nnothing was imported, /su);
    assert.doesNotMatch(stdout + stderr, /Xy12/u);
  });

  test("an editor of another scope cannot learn a secret's type", async () => {
    const { pid } = JSON.parse(await run('pillar create typed --root --secret --json', 0, 'x'));
    const { token } = JSON.parse(await run('token create eve --scope editor:collections=shop --json'));
    const fetchType = (bearer: string) =>
      stack.api.send('GET', `/pillars/${pid}/type`, undefined, { authorization: `Bearer ${bearer}` });
    assert.deepEqual(
      { ...((await fetchType(stack.stack.secrets.adminToken)).value as object) },
      { type: 'text' },
    );
    assert.equal((await fetchType(token)).status, 403);
  });

  test('warns about input that is not stored as it looks, and states the limit for an oversized value', async () => {
    const { stderr } = await cli.pipe(['pillar', 'create', 'pad ', '--root', '--value', '1.10']);
    assert.match(stderr, /the name "pad " begins or ends with a space\n.*1\.10 becomes 1\.1.*--as text\n$/u);
    assert.match(await run('pillar create big --root', 7, 'x'.repeat(600_000)), /at most 262144 bytes/u);
  });

  test('a list of pillars is sorted by target and name', async () => {
    const rows = (await run('pillar list --csv')).trimEnd().split('\n').slice(1);
    const locations = rows.map((row) => row.replaceAll('"', '').split(',').slice(1, 3).join('\0'));
    assert.deepEqual(locations, locations.toSorted());
  });

  test("messages point to a token's file and to a collection's pillars", async () => {
    assert.match(await runForStderr('token create ci --role viewer --save ci'), /token is in ci\/token\n/u);
    assert.match(await run('token create ci --role viewer --save ci', 2), /ci\/token exists/u);
    assert.match(await run('pillar create a --collection nope --value 1', 7), /to do: .*collection list/u);
    await run('collection create used --name Busy');
    assert.match(await run('minion set east new --collection Busy', 7), /named "Busy" has the ID used/u);
    await run('pillar create a --collection used --value 1');
    assert.match(
      await run('pillar replace a --collection used', 5, 'x'),
      /^colonnade: this pillar is not a secret\n.*pillar set.*pillar seal/u,
    );
    const refused = await run('collection delete used --yes', 5);
    assert.match(refused, /to do: .*"colonnade collection get used" lists them/u);
  });

  test('an import stops when its client disconnects, changes nothing, and does not block the next one', async () => {
    const { api, secrets } = stack.stack;
    const headers = {
      authorization: `Bearer ${secrets.adminToken}`,
      'content-type': 'application/x-ndjson',
      'audit-id': 'left-early',
    };
    const request = http.request(`${api.url}/import`, { method: 'POST', headers }).on('error', () => {});
    request.write('\n');
    await waitForAuditRecord(/left-early/u);
    const lines = Array.from(
      { length: 20_000 },
      (_, i) => `{"kind":"pillar","tgt_type":"root","name":"n${i}","value":1}`,
    );
    await once(request.end(lines.join('\n')), 'finish');
    request.destroy();
    await waitForAuditRecord(/colonnade\/aborted.*left-early/u);
    await run('import list.CSV --dry-run');
    await run('pillar get n1 --root', 3);
  });

  test('a write warns if the merge overrides it, or if its reference replaces a mapping', async () => {
    const rule = { field: 'minion_id', op: 'eq', value: 'web-2' };
    const inCollection = { kind: 'pillar', tgt_type: 'collection', collection_id: 'late' };
    const records = [
      ...['early', 'late'].map((id) => ({ kind: 'collection', id, name: id, rule })),
      { ...inCollection, name: 'colonnade_merge', value: { app: 'deep', cache: 'deep' } },
      ...['app', 'cache', 'site'].map((name) => ({ ...inCollection, name, value: { db: { port: 1 } } })),
    ];
    await writePrivateFile(cli.dir, 'ruled.json', JSON.stringify(records));
    await run('import ruled.json --yes');
    const losing = { ...inCollection, collection_id: 'early', name: 'site', value: 1 };
    await writePrivateFile(cli.dir, 'losing.json', JSON.stringify([losing]));
    assert.match(
      (await cli.pipe('import losing.json --dry-run'.split(' '))).stderr,
      /warning: record 1: site in collection early has no effect on its 1 minion, because collection late wins/u,
    );
    await mkdir(path.join(cli.dir, 'ruled'));
    await writePrivateFile(cli.dir, 'ruled/estate.yaml', 'not_secret: [map_key, plain_ssh_key]\n');
    await run('pull ruled');
    await appendFile(path.join(cli.dir, 'ruled/collections/early.yaml'), 'pillars:\n  site: 1\n');
    assert.match(
      (await cli.pipe(['plan', 'ruled'])).stdout,
      /Warnings\s+! site in collection early has no effect on its 1 minion/u,
    );
    const createOnTerminal = async (line: string) =>
      (await runAsOnTerminal(`pillar create ${line}`.split(' '), { env: cli.env, cwd: cli.dir })).output;
    assert.match(
      await createOnTerminal('app --collection early --value {"db":{"port":2}}'),
      /warning: app in collection early has no effect on its 1 minion, because collection late wins/u,
    );
    assert.doesNotMatch(await createOnTerminal('cache --collection early --value {"size":2}'), /warning/u);
    await writePrivateFile(cli.dir, 'refers.yaml', 'db: !ref site');
    assert.match(
      await createOnTerminal('app --minion web-2 --value-file refers.yaml'),
      /the reference at app:db in \w+ \S+ replaces the whole mapping from collection late/u,
    );
  });

  test('--like asks about secrets on a terminal, but only after an export with stops', async () => {
    const load = async (...records: object[]) => {
      await writePrivateFile(cli.dir, 'like.json', JSON.stringify(records));
      await run('import like.json --yes');
    };
    const addLike = (rest: string, typed = '') =>
      runAsOnTerminal(`minion add north --like a ${rest}`.split(' '), { env: cli.env, cwd: cli.dir, typed });
    await load(
      { kind: 'master', id: 'north' },
      { kind: 'collection', id: 'vpn', name: 'vpn' },
      {
        kind: 'pillar',
        tgt_type: 'collection',
        collection_id: 'vpn',
        name: 'psk',
        value: 'x',
        is_secret: true,
      },
      { kind: 'minion', master: 'north', id: 'a', collections: ['vpn'] },
    );
    assert.match((await addLike('b')).output, /grant these secrets: psk.*1 of 1 minion changed/su);
    await load({ kind: 'collection', id: 'north.00-stops', name: 'Stops' });
    assert.match((await addLike('c', 'no\n')).output, /psk\. Continue\?.*nothing was done/su);
    assert.match((await addLike('c', 'yes\n')).output, /1 of 1 minion changed/u);
    assert.match((await addLike('d --yes')).output, /1 of 1 minion changed/u);
    await run('minion add north e --like a');
  });

  test('a dry run of "minion add" tells even a viewer what would be refused, for any of the minions', async () => {
    const ids = Array.from({ length: 201 }, (_, i) => `dry-${1000 + i}`);
    const records = [
      { kind: 'master', id: 'dry' },
      { kind: 'collection', id: 'strict', name: 'strict' },
      { kind: 'pillar', tgt_type: 'collection', collection_id: 'strict', name: 'size', value: 'text' },
      ...ids.map((id) => ({ kind: 'minion', master: 'dry', id })),
      // Only the last minion would get the text.
      ...ids.slice(0, -1).map((minion_id) => ({
        kind: 'pillar',
        tgt_type: 'minion',
        master: 'dry',
        minion_id,
        name: 'size',
        value: 1,
      })),
    ];
    await writePrivateFile(cli.dir, 'dry.json', JSON.stringify(records));
    await writePrivateFile(cli.dir, 'size.json', '{"type": "integer"}');
    await run('import dry.json --yes');
    await run('review enable');
    await run('schema set size --base --schema size.json');
    await run('token create reader --role viewer --save reader');
    const { code, stderr } = await cli.pipe('minion add dry * --collection strict --dry-run'.split(' '), {
      env: { COLONNADE_TOKEN_FILE: `${cli.dir}/reader/token` },
    });
    assert.equal(code, 0);
    assert.match(stderr, /warning: saving this would be refused: (?=.*dry-1200).*must be integer/u);
    assert.doesNotMatch(stderr, /checked \d+ of/u);
  });
});

// Tests what the CLI says to a person on a terminal, and that scripts get what they always did.
import assert from 'node:assert/strict';
import path from 'node:path';
import { before, test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { type TestCli, writePrivateFile } from '@colonnade/test-support/cli/harness';
import { runAsOnTerminal } from '@colonnade/test-support/cli/in-process';
import { splitWords } from '@colonnade/test-support/cli/shell';
import { createEstateWriter, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { stringifyOrdered } from '@colonnade/value';

const HOSTS = ['a', 'b', 'c', 'd'].map((letter) => `edge-${letter}`);

/** Needs the master `salt`. It creates a repository, so it must run last. */
export function testTerminalOutput(getContext: () => { cli: TestCli; stack: TestStack }): void {
  async function runOnTerminal(line: string, { code = 0, user = '' } = {}): Promise<string> {
    const { env, dir } = getContext().cli;
    const token = user === '' ? {} : { COLONNADE_TOKEN_FILE: path.join(dir, user, 'token') };
    const result = await runAsOnTerminal(splitWords(line), { env: { ...env, ...token }, cwd: dir });
    assert.equal(result.code, code, result.output);
    return stripVTControlCharacters(result.output);
  }
  const pipe = async (line: string) => (await getContext().cli.pipe(splitWords(line))).stdout;

  before(async () => {
    const write = createEstateWriter(getContext().stack.api);
    await write.collection('edge');
    await runOnTerminal('collection create cdn --parent edge');
    for (const id of HOSTS) await write.minion('salt', id, ['cdn']);
    await runOnTerminal('token create scoped --scope editor:collections=edge --save scoped');
    await runOnTerminal('token create editor --role editor --save editor');
  });

  test('a write answers in one line, and a script still gets the record', async () => {
    assert.equal(
      await runOnTerminal(`pillar create squid --collection edge --value '{"workers":16,"ttl":5}'`),
      'Created squid = {"workers": 16, "ttl": 5} in edge, for all 4 of cdn\n',
    );
    const set = 'pillar set squid --collection edge --field workers --value';
    assert.equal(await runOnTerminal(`${set} 32`), 'squid:workers 16 -> 32 in edge, for all 4 of cdn\n');
    assert.equal(await runOnTerminal(`${set} 32`), 'squid is unchanged in edge; no minion is affected\n');
    assert.match(await pipe(`${set} 8`), /^pid +\S{36}\nname +squid\n[\s\S]*\netag +\S+\n$/u);
    assert.doesNotMatch(await runOnTerminal(`${set} 16 --json`), /outcome/u);
    assert.equal(
      await runOnTerminal('pillar create tmp --collection cdn --value 1'),
      'Created tmp = 1 in cdn, for 4 minions\n',
    );
    assert.equal(
      await runOnTerminal('pillar delete tmp --collection cdn --yes'),
      'Deleted tmp from cdn, for 4 minions\n',
    );
  });

  test('only a request that asks gets an outcome, which never repeats a value that became secret', async () => {
    const { api } = getContext().stack;
    const body = { tgt_type: 'root', name: 'quiet', value: { pin: 'hunter2' } };
    const created = await api.call('POST', '/pillars', body);
    assert.doesNotMatch(stringifyOrdered(created.value ?? null), /outcome/u);
    const sealed = await api.call(
      'PUT',
      `${created.headers.get('location')}/outline`,
      { outline: { pin: { '!secret': 'hunter2' } } },
      { 'if-match': created.headers.get('etag') ?? '', prefer: 'return=representation, outcome' },
    );
    assert.equal(sealed.headers.get('preference-applied'), 'outcome');
    assert.match(stringifyOrdered(sealed.value ?? null), /"outcome":.*"path":"quiet:pin"/u);
    assert.doesNotMatch(stringifyOrdered(sealed.value ?? null), /hunter2/u);
  });

  test('a write warns if its new value loses for every minion, but not if it only equals the inherited one', async () => {
    await runOnTerminal(`pillar create colonnade_merge --collection edge --value '{"squid":"deep"}'`);
    assert.doesNotMatch(
      await runOnTerminal(`pillar create squid --collection cdn --value '{"workers":16}'`),
      /warning/u,
    );
    assert.equal(
      await runOnTerminal('pillar set squid --collection edge --field workers --value 64'),
      'squid:workers 16 -> 64 in edge; no minion is affected\n' +
        'warning: squid:workers in collection edge has no effect on its 4 minions, because collection cdn wins\n',
    );
    assert.doesNotMatch(
      await runOnTerminal('pillar set squid --collection edge --field ttl --value 6'),
      /warning/u,
    );
  });

  test('explain shows plain pillars and outlines alike, with pids only on request', async () => {
    await runOnTerminal('pillar create via --minion edge-a --ref squid:ttl');
    const output = await runOnTerminal('explain edge-a');
    assert.match(output, /^squid:workers +16 +collection cdn\nsquid:ttl +6 +collection edge$/mu);
    assert.match(output, /^via +6 +minion edge-a, from squid:ttl in collection edge$/mu);
    assert.doesNotMatch(output, /[\da-f-]{36}/u);
    assert.match(
      await runOnTerminal('explain edge-a --name via --layers'),
      /won {2}minion edge-a {2}[\da-f-]{36} /u,
    );
  });

  test('--master is needed only if several masters have the minion', async () => {
    assert.match(
      await runOnTerminal('pillar move via --minion edge-a --to-minion edge-b'),
      /^Moved via from minion edge-a to minion edge-b, for 2 minions/u,
    );
    await waitFor('the audit record of the move', async () =>
      /200 +moved via from edge-a to edge-b$/mu.test(
        await runOnTerminal('audit list --name via --kind change'),
      ),
    );
    await getContext().stack.addMaster('spare');
    await createEstateWriter(getContext().stack.api).minion('spare', 'edge-b', []);
    assert.match(
      await runOnTerminal('pillar get via --minion edge-b', { code: 2 }),
      /add --master salt or --master spare/u,
    );
    assert.match(
      await runOnTerminal('pillar get via --minion nobody', { code: 2 }),
      /no master has a minion nobody/u,
    );
    assert.match(await runOnTerminal('pillar get via --minion edgea', { code: 2 }), /did you mean edge-a\?/u);
  });

  test('the audit log names the environment of a pillar that could not be created', async () => {
    await runOnTerminal('pillar create staged --env dev --value 1', { code: 4, user: 'scoped' });
    await waitFor('the audit record of the refusal', async () =>
      /403 +was not allowed to create staged in environment dev/u.test(
        await runOnTerminal('audit list --name staged'),
      ),
    );
  });

  test('exposure and task create need MASTER/ID only if several masters have the minion', async () => {
    await writePrivateFile(getContext().cli.dir, 'job.yaml', 'type: object');
    await runOnTerminal('template create job --schema job.yaml');
    assert.match(await runOnTerminal('exposure --minion edge-a'), /^This list is for salt\/edge-a\.$/mu);
    assert.match(
      await runOnTerminal('task create job --minion edge-a --minion spare/edge-b'),
      /^Created task \S+ from template job$/mu,
    );
    for (const command of ['exposure', 'task create job'])
      for (const [minion, expected] of [
        ['edge-b', /use --minion salt\/edge-b or --minion spare\/edge-b/u],
        ['nobody', /no master has a minion nobody.*use --minion MASTER\/nobody/u],
        ['salt/', /neither ID nor MASTER\/ID/u],
      ] as const)
        assert.match(await runOnTerminal(`${command} --minion ${minion}`, { code: 2 }), expected);
  });

  test('an error gives the cause and the next step before the request', async () => {
    await getContext().cli.pipe(splitWords('pillar create pin --collection edge --secret'), {
      stdin: 'hunter2',
    });
    const refused = await runOnTerminal('pillar move pin --collection edge --to-base', {
      code: 4,
      user: 'editor',
    });
    const [cause = '', advice = '', request = ''] = refused.split('\n');
    assert.match(cause, /^colonnade: this needs the permission secret:reveal /u);
    assert.doesNotMatch(cause, /other targets/u);
    assert.match(advice, /^ {2}to do: /u);
    assert.match(request, /^ {2}request: POST \/pillars\/\S+\/move, 403 forbidden, urn:uuid:\S+$/u);
    assert.match(
      await runOnTerminal('collection get edg', { code: 3 }),
      /^colonnade: there is no .*did you mean edge\?\n[\s\S]*request: GET/u,
    );
  });

  test('a list has one row for a per-minion recipe, but a script gets every value', async () => {
    await writePrivateFile(getContext().cli.dir, 'each.yaml', 'key: !generate {type: password, per: minion}');
    await runOnTerminal('pillar create each --collection cdn --value-file each.yaml');
    await waitFor(
      'the values',
      async () => ((await pipe('pillar list')).match(/generated\//gu) ?? []).length >= 4,
    );
    const list = await runOnTerminal('pillar list');
    assert.doesNotMatch(list, / generated\//u);
    assert.match(list, / each [\s\S]*not shown: \d+ values generated for single minions/u);
    assert.match(await runOnTerminal('pillar list --minion edge-a'), / generated\//u);
  });

  test('the preview of an import names a collection, even if only memberships change', async () => {
    await runOnTerminal('collection create extra');
    await runOnTerminal('pillar create flag --collection extra --value 1');
    const records = HOSTS.map((id) => ({
      kind: 'minion',
      master: 'salt',
      id,
      collections: ['cdn', 'extra'],
    }));
    await writePrivateFile(getContext().cli.dir, 'members.json', JSON.stringify(records));
    assert.match(
      await runOnTerminal('import members.json --dry-run --effects'),
      /\+ flag +1 +all 4 of (?:cdn|extra)\n/u,
    );
    assert.doesNotMatch(await pipe('import members.json --dry-run --effects --json'), /outcome/u);
  });

  test('a write warns of the repository that owns the pillar, and a scoped role learns nothing else', async () => {
    await runOnTerminal('repository create infra --collection edge');
    assert.match(
      await runOnTerminal('pillar set squid --collection cdn --field workers --value 2'),
      /\nwarning: the repository infra owns squid, .*colonnade pull/u,
    );
    assert.doesNotMatch(await runOnTerminal('pillar set flag --collection extra --value 2'), /repository/u);
    assert.match(
      await runOnTerminal('pillar set squid --collection edge --field workers --value 3', { user: 'scoped' }),
      /^squid:workers 64 -> 3 in edge\nwarning: a repository owns squid, .*\n$/u,
    );
  });

  test('a refusal by an enum lists the allowed values', async () => {
    const { dir } = getContext().cli;
    await writePrivateFile(dir, 'int.yaml', 'properties: {tabs: {type: int}}');
    await writePrivateFile(dir, 'enum.yaml', 'enum: [low, high]');
    assert.match(
      await runOnTerminal('schema set tier --base --schema int.yaml', { code: 7 }),
      /tabs\/type: must be one of "array", "boolean", "integer"/u,
    );
    await runOnTerminal('schema set tier --base --schema enum.yaml');
    assert.match(
      await runOnTerminal('pillar create tier --base --value medium', { code: 7 }),
      /tier must be one of "low", "high"/u,
    );
  });

  test('an approval names the author and the reason in a sentence, and a script gets them as fields', async () => {
    await runOnTerminal('token create lead --role viewer --save lead');
    await runOnTerminal('protection set guarded --collection extra --approver lead');
    const proposed = await runOnTerminal(
      'pillar create gate --collection extra --value 1 --propose --reason Why',
      {
        code: 9,
      },
    );
    const [, id] = /Proposal (\S+) is pending/u.exec(proposed) ?? [];
    assert.match(await pipe(`proposal get ${id}`), /^id +\S+\nstate +open until /u);
    assert.match(
      await runOnTerminal(`proposal approve ${id} --yes`, { user: 'lead' }),
      /^bootstrap-admin proposed this at \S+: Why\nProposal \S+ is open until \S+\.\nChanges\n/u,
    );
  });
}

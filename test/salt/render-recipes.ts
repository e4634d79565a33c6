// Runs the scripts that docs/salt/render.md recommends, in a git repository with one change on a branch.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { createBundledCli } from '@colonnade/test-support/cli/harness';
import { openShell } from '@colonnade/test-support/cli/shell';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import type { Salt, SaltVersion } from '@colonnade/test-support/salt';
import { parse } from 'yaml';

type Files = Readonly<Record<string, string>>;

const EXAMPLES = path.join(import.meta.dirname, '..', '..', 'docs', 'examples');

async function openBranch(resources: AsyncDisposableStack, version: SaltVersion, main: Files, branch: Files) {
  const requirements = await readRequirements(path.join(import.meta.dirname, `requirements-${version}.txt`));
  const bin = path.dirname(await ensureVenv(`salt-${version}`, requirements));
  const cli = resources.use(
    await createBundledCli({ PATH: `${bin}:${process.env.PATH}`, PYTHONWARNINGS: 'ignore' }),
  );
  const shell = await openShell(cli);
  await cp(EXAMPLES, cli.dir, { recursive: true });
  const commit = async (files: Files) => {
    for (const [file, text] of Object.entries(files)) {
      await mkdir(path.dirname(path.join(cli.dir, file)), { recursive: true });
      await writeFile(path.join(cli.dir, file), text);
    }
    await shell(`git add ${Object.keys(files).join(' ')} && git commit --quiet --message change`);
  };
  await shell('git init --quiet --initial-branch=main');
  await commit({ 'estate/estate.yaml': 'version: 1\n', ...main });
  await shell('git checkout --quiet -b change');
  await commit(branch);
  return { shell, commit };
}

/** Runs the `states` job of one of the CI examples. */
export async function diffStatesInCi(version: SaltVersion, platform: 'github' | 'gitlab'): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const buildWebCollection = (workers: number) =>
    `rule: {field: minion_id, op: glob, pattern: "web-*"}\npillars: {app: {workers: ${workers}}}`;
  const buildAppState = (line: string) => `${line}
login: {test.nop: [word: {{ pillar.word }}]}
{% if 'app' in pillar %}
app: {test.nop: [workers: {{ pillar.app.workers }}, site: {{ grains.site }}]}
{% endif %}`;
  const { shell, commit } = await openBranch(
    resources,
    version,
    {
      'estate/base.yaml': 'pillars: {word: !generate password}',
      'estate/minions/m1/db-1.example.yaml': 'pillars: {role: db}',
      'estate/minions/m2/db-2.example.yaml': 'pillars: {role: db}',
      'estate/envs/dev.yaml': 'pillars: {role: dev}',
      'estate/collections/web.yaml': buildWebCollection(8),
      'grains.json': JSON.stringify({ 'web-1.example': { site: 'dmz' }, 'db-1.example': { site: 'lan' } }),
      'salt/top.sls': "base: {'*': [colonnade.guard, app]}",
      'salt/app.sls': buildAppState(''),
    },
    {
      'estate/collections/web.yaml': buildWebCollection(16),
      'salt/_modules/acme.py': 'def nothing():\n    return ""\n',
      'salt/app.sls': buildAppState("{{ salt['acme.nothing']() }}"),
    },
  );
  if (platform === 'github') {
    // GitHub checks out a merge with main, which has moved on since the event's base.
    await shell('git branch event-base main && git checkout --quiet main');
    await commit({ 'estate/base.yaml': 'pillars: {word: changed-by-others}' });
    await shell('git checkout --quiet --detach && git merge --quiet --no-edit change');
  }
  const read = async (file: string) => parse(await readFile(path.join(EXAMPLES, 'ci', file), 'utf8'));
  const job =
    platform === 'github'
      ? `BASE=event-base\n${(await read('github-actions.yml')).jobs.states.steps[1].run}`
      : `CI_MERGE_REQUEST_DIFF_BASE_SHA=main\n${(await read('gitlab-ci.yml')).states.script.join('\n')}`;
  const output = await shell(`${job} --master m1`);
  assert.equal(output.match(/environments are left out/gu)?.length, 1, output);
  assert.deepEqual(output.match(/^[-+] .*/gmu), ['-  "workers": 8', '+  "workers": 16'], output);
  assert.match(output, /^\+\+\+ after\/web-1\.example.*"__id__": "app".*"site": "dmz"/msu);
  assert.doesNotMatch(output, /after\/db-1/u);
  if (platform === 'gitlab') return;
  await commit({ 'salt/app.sls': buildAppState('{{ pillar.missing }}') });
  assert.match(
    await shell('ci/diff-states.sh main db-1.example --master m1 || echo failed'),
    /missing.*failed/su,
  );
}

/** Tries a branch on the running minion, whose real pillar has `relay` with a port and a secret login. */
export async function tryBranchOnMinion(version: SaltVersion, salt: Salt): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const file = `estate/minions/m1/${salt.minion}.yaml`;
  const changed = `pillars:
  relay:
    port: 587
    login: !secret
    url: !secret-text 'smtp://ann:\${relay:login}@mail'
    ssh: !generate ssh-key
    banner: {25: "it's # {{ 1 }}\\nhere"}`;
  const before = { [file]: 'pillars:\n  relay:\n    port: 25\n    tls: true\n    login: !secret\n' };
  const { shell } = await openBranch(resources, version, before, { [file]: changed });

  const top = path.join(salt.dir, 'states', 'top.sls');
  const marker = path.join(salt.dir, 'applied');
  const original = await readFile(top);
  resources.defer(() => writeFile(top, original));
  await writeFile(top, "base: {'*': [tried]}");
  const state = `{% set relay = pillar.relay %}
shown: {test.succeed_without_changes: [name: {{ [relay.port, relay.login, relay.banner[25], relay | sort | join(' ')] | join('|') | json }}]}
${marker}: {file.managed: [contents: applied]}`;
  await writeFile(path.join(salt.dir, 'states', 'tried.sls'), state);
  const output = await shell(`SALT_CONFIG_DIR=${salt.dir}/etc ./try-branch.py main ${salt.minion}`);
  assert.match(
    output,
    /587\|opened-by-gpg\|it's # \{\{ 1 \}\}\s+here\|accounts banner keystore login port\n/u,
  );
  assert.match(output, /removed: relay:tls.*secret: relay:url.*secret: relay:ssh:public/su);
  assert.doesNotMatch(output, /STANDIN|--secrets/u);
  assert.ok(output.includes(marker) && !existsSync(marker), output);
}

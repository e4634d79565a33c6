import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { after, before, test } from 'node:test';
import type { BridgeClient } from '@colonnade/embedded';
import {
  createBundledCli,
  getStackEnv,
  type TestCli,
  writePrivateFile,
} from '@colonnade/test-support/cli/harness';
import { openShell, splitWords } from '@colonnade/test-support/cli/shell';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { runInPipe } from '@colonnade/test-support/terminal';
import { toPlain } from '@colonnade/value';
import { parse } from 'yaml';
import { testGitSecrets } from './git-secrets-steps.ts';

const SECRET = 'correct-horse-battery';
const AUDIENCE = 'https://pillars.example';
const WEB = 'estate/collections/web.yaml';
const MANUAL = readFileSync(path.join(import.meta.dirname, '../../docs/pillars/git.md'), 'utf8');

/** Returns the claims that the manual recommends for a CI rule. */
const getRecommendedClaims = (platform: string, rule: string): Record<string, string> =>
  parse(
    new RegExp(`^\\| ${platform} .*\`${rule}\` \\| \`(.*)\``, 'mu').exec(MANUAL)?.[1] ?? assert.fail(rule),
  );
const MAIN_BRANCH_CLAIMS = getRecommendedClaims('GitLab', 'estate-apply');

/** A stand-in for `gh api` that lists the comments in $COMMENTS, and prints any other request. */
const GH_STUB = `gh() {
  if [ "$2" = --paginate ]; then jq -r "$5" <<< "$COMMENTS"; else echo "gh $*"; cat plan.md; fi
}`;

const readRecipe = (name: string) =>
  parse(readFileSync(path.join(import.meta.dirname, '../../docs/examples/ci', name), 'utf8'));

/**
 * Tests pull, plan and apply with real git, on the store that `getStoreEnv` configures. Each test continues from the previous
 * one.
 */
export function testEstateFiles(getStoreEnv: () => Promise<Record<string, string>>): void {
  const resources = new AsyncDisposableStack();
  let world: TestStack;
  let cli: TestCli;
  let bridge: BridgeClient;
  let platform: Awaited<ReturnType<typeof startOidcIssuer>>;

  before(async () => {
    platform = resources.use(await startOidcIssuer(AUDIENCE));
    const ci = Object.entries({
      'estate-plan': getRecommendedClaims('GitLab', 'estate-plan'),
      'estate-apply': MAIN_BRANCH_CLAIMS,
      'github-estate-plan': getRecommendedClaims('GitHub', 'estate-plan'),
      'github-estate-apply': getRecommendedClaims('GitHub', 'estate-apply'),
      other: { project_id: '7' },
    });
    const signIn = {
      url: AUDIENCE,
      ci: ci.map(([name, claims]) => ({ name, claims, issuer: platform.url, roles: [] })),
    };
    const SIGN_IN_FILE = await writePrivateFile(
      resources.use(await tempDir('files')).path,
      'sign-in.json',
      JSON.stringify(signIn),
    );
    world = resources.use(await startTestStack({ env: { ...(await getStoreEnv()), SIGN_IN_FILE } }));
    cli = resources.use(await createBundledCli(getStackEnv(world)));
    await openShell(cli);
    bridge = world.bridge(await world.addMaster('m1'));
    const write = createEstateWriter(world.api);
    for (const id of ['web', 'Web', 'CON']) await write.collection(id);
    for (const id of ['web-1', 'Web-2']) await write.minion('m1', id, ['web']);
    await write.minion('m1', 'db-1', []);
    await write.pillar({ tgt_type: 'root' }, 'motd', 'hello');
    await write.pillar({ tgt_type: 'root' }, 'licence', SECRET, true);
    const nginx = `{workers: 8, user: www, password: !secret ${SECRET}, peers: [!secret ${SECRET}], cookie: !generate password}`;
    await run('pillar create nginx --collection web --as yaml', 0, { stdin: nginx });
    await run('pillar create ports --collection Web --as yaml', 0, {
      stdin: '{80: http, logo: !!binary AAE=}',
    });
    git('init', '--quiet', '--initial-branch=main');
  });
  after(() => resources.disposeAsync());

  async function run(line: string, code = 0, options: Parameters<TestCli['pipe']>[1] = {}): Promise<string> {
    const { code: exitCode, stdout, stderr } = await cli.pipe(splitWords(line), options);
    assert.equal(exitCode, code, `${line}\n${stdout}${stderr}`);
    assert.ok(!(stdout + stderr).includes(SECRET), line);
    return stdout + stderr;
  }
  function git(...args: string[]): string {
    return execFileSync('git', args, { cwd: cli.dir, env: cli.env, encoding: 'utf8' }).trim();
  }
  function commit(subject: string): void {
    git('add', '--all', 'estate');
    git('commit', '--quiet', '--message', subject);
  }
  const readText = (file: string) => readFileSync(path.join(cli.dir, file), 'utf8');
  function save(file: string, text: string): void {
    mkdirSync(path.dirname(path.join(cli.dir, file)), { recursive: true });
    writeFileSync(path.join(cli.dir, file), text);
  }
  const edit = (file: string, from: string | RegExp, to: string) =>
    save(file, readText(file).replace(from, to));
  const undo = () => git('checkout', '--quiet', 'HEAD', '--', 'estate') + git('clean', '-fdq', 'estate');
  async function fetchPillar(minionId: string) {
    const reply = await bridge.requestPillar({ minionId, pillarenv: 'auto' });
    assert.ok(reply.ok, reply.ok ? '' : reply.error.message);
    return toPlain(reply.pillar) as { motd?: string; nginx?: Record<string, unknown>; db?: object };
  }

  test('a viewer can pull and plan without a repository, and the files contain no secrets', async () => {
    await run('token create viewer --role viewer --save viewer');
    const asViewer = { env: { COLONNADE_TOKEN_FILE: path.join(cli.dir, 'viewer', 'token') } };
    await run('pull estate', 0, asViewer);
    const files = globSync('estate/**/*.yaml', { cwd: cli.dir });
    assert.equal(new Set(files.map((file) => file.toLowerCase())).size, 7, files.join());
    assert.ok(!files.map(readText).join().includes(SECRET));
    assert.match(readText(WEB), /password: !secret\n.*- !sealed \w+/su);
    assert.match(await run('plan estate --check', 0, asViewer), /No changes/u);
    assert.match(await run('pull estate', 0, asViewer), /The files match the estate/u);

    await run('repository create main --all');
    await run('repository create web --collection web', 5);
    await run('pull estate --repository main');
    commit('Begin');
    await run('apply estate', 4, asViewer);
    await run('apply estate');
  });

  test('the plan predicts what the minions get, and the apply records the commit', async () => {
    const previous = await fetchPillar('web-1');
    edit(WEB, 'workers: 8', 'workers: 16   # one for each core');
    const rule = 'rule: {field: minion_id, op: glob, pattern: "db-*"}';
    save('estate/collections/db.yaml', `${rule}\npillars:\n  db: {login: !generate password}\n`);
    const plan = await run('plan estate');
    assert.match(plan, /nginx:workers +8 -> 16 +m1\/Web-2, m1\/web-1/u);
    assert.doesNotMatch(await run('plan estate --no-values'), /8 -> 16/u);
    assert.match(plan, /\+ db .*secret gained.* m1\/db-1/u);
    assert.match(await run('apply estate'), /uncommitted changes.*/su);
    assert.equal((await fetchPillar('web-1')).nginx?.workers, 8);
    commit('More workers');
    await run(`apply estate --confirm ${'0'.repeat(64)}`, 5);
    await createEstateWriter(world.api).minion('m1', 'db-2', []);
    await run(`apply estate --confirm ${/Digest: (\w+)/u.exec(plan)?.[1]}`);
    assert.deepEqual((await fetchPillar('web-1')).nginx, { ...previous.nginx, workers: 16 });
    assert.ok((await fetchPillar('db-2')).db);
    assert.match(await run('history nginx --collection web'), /More workers/u);
    await run('plan estate --check');
  });

  test('numeric keys and bytes survive an apply and a pull', async () => {
    const [file = ''] = globSync('estate/collections/web~*.yaml', { cwd: cli.dir });
    edit(file, '80: http', '80: http\n    443: !!binary AQI=');
    commit('Open another port');
    await run('apply estate');
    await run('pull again');
    assert.match(
      readText(file.replace('estate', 'again')),
      /80: http\n +443: !!binary AQI=\n +logo: !!binary AAE=/u,
    );
  });

  test('a hidden secret that was never pulled is kept and not overwritten', async () => {
    await run('pillar create vault --root --hidden --as yaml', 0, { stdin: `{word: !secret ${SECRET}}` });
    git('commit', '--quiet', '--allow-empty', '--message', 'Nothing');
    assert.match(await run('apply estate'), /The files omit 1 hidden pillar.*: vault in base\./u);
    assert.match(await run('plan estate --check', 8), /No changes, but the estate keeps 1 hidden pillar/u);
    await run('pull complete');
    assert.match(await run('plan complete --check'), /The files match the estate/u);
    edit('estate/base.yaml', /$/u, 'hidden:\n  vault: {port: 1}\n');
    assert.match(await run('plan estate', 5), /has not been pulled yet/u);
    undo();
    await run('pillar delete vault --root --yes');
  });

  test('a manual change blocks the apply until it is pulled, but a rotation does not', async () => {
    await run('pillar rotate nginx --collection web --field cookie');
    assert.match(await run('pull estate'), /The files match the estate/u);
    await run("pillar set nginx --collection web --field workers --value 4 --reason 'Out of memory'");
    await run('pillar rotate nginx --collection web --field cookie');
    await run("pillar set nginx --collection web --field workers --value 128 --reason 'Shop is down'");
    await run('pillar undo nginx --collection web --yes');
    await run('pillar delete motd --root --yes');
    await run('minion add m1 db-1 --collection CON');
    const refused = await run('apply estate', 5);
    assert.match(refused, /nginx in collection web was changed by \S+ at .*: Out of memory/u);
    assert.match(refused, /Out of memory; then changed by [^;]*: Shop is down; then restored by [^;\n]*\n/u);
    assert.match(refused, /motd in base was deleted/u);
    assert.match(refused, /minion m1\/db-1 was changed/u);
    await run('plan estate --check', 8);
    edit(WEB, 'user: www', 'user: nginx');
    assert.match(await run('pull estate', 5), /git switch --create/u);
    undo();
    await run('pull estate');
    assert.equal(git('diff', '--numstat', '--', WEB), `1\t1\t${WEB}`);
    assert.match(readText(WEB), /workers: 4 {3}# one for each core/u);
    commit('Take the night over');
    assert.match(await run('apply estate'), /No changes/u);
  });

  test('files cannot add a secret, break a reference, or drop a generated value without asking', async () => {
    for (const [from, to, code, expectedOutput] of [
      [/password: !secret/u, `password: !secret ${SECRET}`, 2, /web\.yaml:5: .*must not hold a secret/u],
      [/password: !secret/u, 'pass_phrase: !secret', 2, /no secret is stored at this path/u],
      [
        /password: !secret/u,
        `password: ${SECRET}`,
        2,
        /web\.yaml:5: collection web: nginx:password: it replaces a secret with a plain value/u,
      ],
      [/cookie: !generate\n.*/u, 'cookie: typed-over', 7, /nginx:cookie would be dropped/u],
      ['user: www', 'user: !ref nobody:name', 7, /would break references/u],
      ['cookie:', 'session:', 7, /nginx:cookie would be dropped/u],
    ] as const) {
      edit(WEB, from, to);
      assert.match(await run('plan estate', code), expectedOutput);
      undo();
    }
  });

  test('a plain value that looks like a secret is refused only if it is new, and is never in Markdown', async () => {
    const url = 'postgres://app:hunter2@db/app';
    edit(WEB, /$/u, `  db_url: ${url}\n`);
    assert.match(await run('plan estate', 2), /db_url looks like a secret.*!generate.*not_secret/u);
    undo();
    await run(`pillar create db_url --collection web --value ${url} --not-secret`);
    assert.match(await run('pull estate', 7), /- "?db_url"?\n.*pillar seal/su);
    assert.doesNotMatch(readText(WEB), /hunter2/u);
    const pullListed = async () => {
      edit('estate/estate.yaml', /$/u, 'not_secret: [db_url]\n');
      await run('pull estate');
      edit('estate/estate.yaml', 'not_secret: [db_url]\n', '');
    };
    await pullListed();
    assert.match(await run('pull estate'), /warning: db_url looks like a secret.*pillar seal/u);
    edit(WEB, 'user: www', 'user: !ref db_url');
    const markdown = await run('plan estate --format markdown');
    assert.match(markdown, /nginx:user +\(not shown/u);
    assert.doesNotMatch(markdown, /hunter2/u);
    edit(WEB, 'hunter2', 'hunter3');
    await run('plan estate', 2);
    undo();
    await pullListed();
    commit('Take the URL over');
    await run('apply estate');

    await run(`pillar set db_url --collection web --value ${url}2 --not-secret`);
    assert.match(await run('plan estate --check', 8), /drift: .*db_url .*colonnade pull/u);
    await pullListed();
    await run('pillar seal db_url --collection web --yes');
    assert.match(await run('pull estate', 5), /if you only sealed values .* add --yes/u);
    await run('pull estate --yes');
    assert.match(readText(WEB), /db_url: !secret/u);
    commit('Seal the URL');
    await run('apply estate');
    edit(WEB, 'db_url: !secret', 'db_url: typed');
    await run('pull estate --yes', 5);
    undo();
    await run('pillar delete db_url --collection web --yes');
    await run('pull estate');
    commit('Drop the URL');
    await run('apply estate');
    git('checkout', '--quiet', 'HEAD~');
    assert.match(await run('apply estate'), /later commit \w+ has already been applied/u);
    git('checkout', '--quiet', 'main');
  });

  test('common variations in saved files either change nothing or are refused with their location', async () => {
    const text = readText(WEB);
    const previous = await fetchPillar('web-1');
    for (const [file, content, expectedOutput] of [
      [WEB.replace('.yaml', '.yml'), text, /web\.yml: its name must end in \.yaml/u],
      [WEB.replace('web', 'WEB'), text, /WEB\.yaml: file names must be lowercase/u],
      [WEB, text.replace('  nginx', '\tnginx'), /web\.yaml:2: .*tab/u],
      [WEB, text.replace('  nginx', '<<<<<<< HEAD\n  nginx'), /web\.yaml:2: found a git conflict marker/u],
    ] as const) {
      rmSync(path.join(cli.dir, WEB));
      save(file, content);
      commit('Save it wrongly');
      assert.match(await run('apply estate', 2), expectedOutput);
      git('reset', '--quiet', '--hard', 'HEAD~');
    }
    for (const file of [WEB, 'estate/estate.yaml'])
      save(file, `\ufeff${readText(file).replaceAll('\n', '\r\n')}`);
    commit('Save it on Windows');
    assert.match(await run('apply estate'), /No changes/u);
    assert.deepEqual(await fetchPillar('web-1'), previous);
    git('revert', '--no-edit', 'HEAD');
    await run('apply estate');
  });

  test('an emptied folder and an older commit delete nothing, and an intended deletion is applied in full', async () => {
    for (const folder of ['collections', 'minions', 'base.yaml'])
      rmSync(path.join(cli.dir, 'estate', folder), { recursive: true });
    assert.match(await run('plan estate', 2), /no files besides estate\.yaml/u);
    undo();
    git('checkout', '--quiet', 'HEAD~2');
    assert.match(await run('apply estate'), /later commit \w+ has already been applied/u);
    await run('plan estate', 5);
    git('checkout', '--quiet', 'main');

    rmSync(path.join(cli.dir, 'estate/collections/db.yaml'));
    edit('estate/estate.yaml', 'max_deletions: 20', 'max_deletions: 1\ndrop_generated: ["db:login"]');
    assert.match(await run('plan estate', 7), /2 deletions/u);
    edit('estate/estate.yaml', 'max_deletions: 1', 'max_deletions: 2');
    commit('Drop db');
    await run('apply estate');
    assert.equal((await fetchPillar('db-1')).db, undefined);
    await run('collection get db', 3);
  });

  /**
   * Runs the script of a CI job that has no Colonnade token.
   * @returns its exit code and output
   */
  async function runJob(script: string, variables: Record<string, string>): Promise<string> {
    const { COLONNADE_TOKEN_FILE: _, COLONNADE_URL, ...rest } = cli.env;
    const env = { ...rest, ESTATE_URL: COLONNADE_URL, ...variables };
    const { code, stdout, stderr } = await runInPipe(['bash', '-ec', script], { env, cwd: cli.dir });
    return `${code} ${stdout}${stderr}`;
  }

  test("GitLab's jobs plan and apply as far as the repository trusts them", async () => {
    assert.match(
      await run('repository trust main --ci estate-aply --may apply'),
      /no CI rule "estate-aply"/u,
    );
    await run('repository untrust main --ci estate-aply');
    assert.doesNotMatch(await run('repository trust main --ci estate-plan --may plan'), /warning/u);
    await run('repository trust main --ci estate-apply --may apply');
    const { plan, apply, '.colonnade': shared } = readRecipe('gitlab-ci.yml');
    const variables = {
      XDG_CONFIG_HOME: shared.variables.XDG_CONFIG_HOME.replace('$CI_PROJECT_DIR', cli.dir),
      CI_MERGE_REQUEST_TARGET_BRANCH_NAME: 'main',
    };
    const runGitLabJob = async (lines: readonly string[], claims: object) =>
      await runJob(lines.join('\n'), {
        ...variables,
        ID_TOKEN: await platform.sign({ sub: 'job', ...claims }),
      });
    const login = (plan.script as string[]).find((line) => line.includes('colonnade login')) ?? '';
    git('remote', 'add', 'origin', cli.dir);
    // The merge request branches off before a commit that is then applied.
    git('checkout', '--quiet', '--detach');
    save('estate/collections/late.yaml', 'pillars: {}');
    commit('Add a collection');
    const request = git('rev-parse', 'HEAD');
    git('checkout', '--quiet', 'main');
    edit(WEB, 'user: www', 'user: nginx');
    commit('Run as nginx');
    assert.match(
      await runGitLabJob([login, 'colonnade apply estate'], { project_id: '42' }),
      /^4 (?!.*--may apply).*only to plan/su,
    );
    assert.match(
      await runGitLabJob([login.replace('estate-plan', 'other'), 'colonnade plan estate'], {
        project_id: '7',
      }),
      /^4 /u,
    );
    assert.match(await runGitLabJob(apply.script, MAIN_BRANCH_CLAIMS), /^0 /u);
    assert.equal((await fetchPillar('web-1')).nginx?.user, 'nginx');
    await assertSignsOut(shared.after_script.join('\n'), variables);

    git('checkout', '--quiet', request);
    const planned = await runGitLabJob(plan.script, { project_id: '42' });
    git('checkout', '--quiet', 'main');
    assert.match(planned, /^0 .*<!-- colonnade plan -->.*collection late/su);
    assert.doesNotMatch(planned, /nginx:user/u);

    await run('repository untrust main --ci estate-plan');
    assert.match(await runGitLabJob([login, 'colonnade plan estate'], { project_id: '42' }), /^4 /u);
    await run('repository trust main --ci estate-plan --may plan');
    assert.match(await runGitLabJob([login, 'colonnade plan estate'], { project_id: '42' }), /^0 /u);
  });

  /** Checks that a job kept its sign-in in its own folder, and that its last step ends it on the server. */
  async function assertSignsOut(script: string, variables: { XDG_CONFIG_HOME: string }): Promise<void> {
    const file = path.join(variables.XDG_CONFIG_HOME, 'colonnade/profiles.json');
    const { url, token } = JSON.parse(readFileSync(file, 'utf8')).profiles.default;
    const fetchStatus = async () =>
      (await fetch(`${url}/whoami`, { headers: { authorization: `Bearer ${token}` } })).status;
    assert.equal(await fetchStatus(), 200);
    assert.match(await runJob(script, variables), /^0 /u);
    assert.equal(await fetchStatus(), 401);
  }

  test("GitHub's jobs fetch their token, keep one comment up to date, apply, and sign out", async () => {
    for (const permission of ['plan', 'apply'])
      await run(`repository trust main --ci github-estate-${permission} --may ${permission}`);
    edit(WEB, 'user: nginx', 'user: httpd');
    commit('Run as httpd');
    let claimOverrides = {};
    await using actions = createServer(async (_, response) => {
      const claims = {
        sub: 'job',
        repository_id: '42',
        ref: 'refs/heads/main',
        ref_protected: 'true',
        event_name: 'push',
        ...claimOverrides,
      };
      response.end(JSON.stringify({ value: await platform.sign(claims) }));
    });
    await once(actions.listen(0, '127.0.0.1'), 'listening');
    const runner = {
      ACTIONS_ID_TOKEN_REQUEST_URL: `http://127.0.0.1:${(actions.address() as AddressInfo).port}/?api-version=2`,
      ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'of the runner',
      GITHUB_API_URL: 'api',
      GITHUB_REPOSITORY: 'ops/estate',
      NUMBER: '5',
    };
    type Step = { run: string; env: { XDG_CONFIG_HOME: string } };
    const buildVariables = ({ env }: Step) => ({
      ...runner,
      XDG_CONFIG_HOME: env.XDG_CONFIG_HOME.replace(/\$\{\{ runner\.temp \}\}/u, path.join(cli.dir, 'temp')),
    });
    const runStep = (step: Step, comments: object[] = []) =>
      runJob(`set -o pipefail\n${GH_STUB}\n${step.run.replace('--ci ', '--ci github-')}`, {
        ...buildVariables(step),
        COMMENTS: JSON.stringify(comments),
      });
    const { plan, apply } = readRecipe('github-actions.yml').jobs;

    const buildComment = (id: number, login: string, body: string) => ({ id, user: { login }, body });
    const earlier = buildComment(1, 'github-actions[bot]', '<!-- colonnade plan -->\nNo changes');
    const others = [
      buildComment(2, 'github-actions[bot]', 'Coverage: 90%'),
      buildComment(3, 'eve', earlier.body),
    ];
    assert.match(
      await runStep(plan.steps[1], others),
      /^0 .*POST \S+\/estate\/issues\/5\/comments .*"httpd"/su,
    );
    assert.match(
      await runStep(plan.steps[1], [earlier, ...others]),
      /^0 .*PATCH \S+\/issues\/comments\/1 /su,
    );

    for (claimOverrides of [{ event_name: 'issue_comment' }, { ref_protected: 'false' }])
      assert.match(await runStep(apply.steps[1]), /^4 .*does not match the rule "github-estate-apply"/su);
    claimOverrides = {};
    assert.match(await runStep(apply.steps[1]), /^0 /u);
    assert.equal((await fetchPillar('web-1')).nginx?.user, 'httpd');
    const last = apply.steps.at(-1);
    assert.deepEqual([last.if, last], ['always()', plan.steps.at(-1)]);
    await assertSignsOut(last.run, buildVariables(last));

    const fork = { GITHUB_ACTIONS: 'true', XDG_CONFIG_HOME: path.join(cli.dir, 'fork') };
    assert.match(await runJob(`exec < /dev/null\n${plan.steps[1].run}`, fork), /^2 .*id-token: write/su);
    assert.match(await runJob(last.run, fork), /^0 /u);
  });

  test('a schema in a file refuses plans, overrides and imports that newly break it', async () => {
    const schema = '{properties: {workers: {maximum: 2}, password: {const: x}}, required: [password]}';
    edit(WEB, /$/u, `schemas:\n  nginx: {required: true, schema: ${schema}}   # by the cores\n`);
    const violationPattern =
      /nginx:workers must be <= \d+, by the schema in collection web, for (\d) minions? \(m1\//u;
    assert.equal(violationPattern.exec(await run('plan estate --format markdown', 7))?.[1], '2');
    edit(WEB, 'maximum: 2', 'maximum: 32');
    commit('Limit the workers');
    assert.match(await run('apply estate'), /\+ collection web +schemas:nginx/u);

    const override = 'pillar create nginx --minion web-1 --master m1 --as yaml --force';
    assert.equal(violationPattern.exec(await run(override, 7, { stdin: 'workers: 64' }))?.[1], '1');
    const stdin =
      '{kind: pillar, tgt_type: minion, master: m1, minion_id: web-1, name: nginx, value: {workers: 64}}';
    assert.match(await run('import - --dry-run', 7, { stdin }), /nginx:workers must be/u);
    assert.match(await run('import - --yes', 7, { stdin }), violationPattern);
    assert.equal((await fetchPillar('web-1')).nginx?.workers, 4);
  });

  test('a manually set schema counts as drift and is exported, and a hostile one is refused', async () => {
    const set = 'schema set nginx --collection web --schema -';
    assert.match(await run(set, 7, { stdin: '$ref: other.json' }), /only point into the schema itself/u);
    const slow = `properties: {user: {pattern: '^${'(.*)*'.repeat(200)}!$'}}`;
    assert.match(await run(set, 7, { stdin: slow }), /schema of nginx in collection web .* takes longer/u);
    await run(`${set} --required --reason 'More cores'`, 0, {
      stdin: 'properties: {workers: {maximum: 64}}',
    });
    assert.match(await run('schema get nginx --collection web'), /required +yes.*maximum: 64/su);
    assert.match(
      await run('plan estate', 5),
      /the schema of nginx in collection web was changed by .*More cores/u,
    );
    await run('pull estate');
    assert.match(readText(WEB), /maximum: 64.*# by the cores/su);
    commit('Take the schema over');
    await run('apply estate');

    const exported = (await run('export --secrets omit'))
      .split('---\n')
      .filter((document) => document.startsWith('kind: schema'));
    await run('schema delete nginx --collection web --yes');
    assert.match(await run('import - --yes', 0, { stdin: exported.join() }), /schemas: 1 new/u);
  });

  test('the nightly check finds a violation caused by a rule, and a file can delete a schema', async () => {
    await createEstateWriter(world.api).collection('backup');
    await run('schema set target --collection backup --required');
    await run('collection rule set backup --file -', 0, {
      stdin: '{field: minion_id, op: glob, pattern: "db-*"}',
    });
    await run('pull estate');
    assert.match(await run('plan estate --check', 8), /target is required, but missing, .* for 2 minions/u);
    save('estate/collections/backup.yaml', 'pillars: {}');
    commit('Drop the schema');
    assert.match(await run('apply estate'), /- collection backup +schemas:target/u);
    assert.doesNotMatch(await run('schema list'), /backup/u);
  });

  testGitSecrets({
    run,
    git,
    commit,
    readText,
    save,
    edit,
    undo,
    fetchPillar,
    getTokenFile: (folder) => path.join(cli.dir, folder, 'token'),
    async runApplyJob(script) {
      const [login] = readRecipe('gitlab-ci.yml').apply.script as string[];
      return await runJob(`${login}\n${script}`, {
        ID_TOKEN: await platform.sign({ sub: 'job', ...MAIN_BRANCH_CLAIMS }),
      });
    },
  });

  test('a repository that owns one tree changes nothing outside it', async () => {
    await run('repository set main --collection web');
    assert.match(await run('plan estate', 5), /scopes were assigned after the last pull/u);
    await run('pull estate');
    assert.deepEqual(globSync('estate/*/**/*.yaml', { cwd: cli.dir }), [WEB]);
    assert.equal(readText('estate/base.yaml'), 'pillars: {}\n');
    assert.match(await run('render estate --out pillar --minion web-1', 2), /owns only part of the estate/u);
    commit('Keep only web');
    for (const [file, text] of [
      ['estate/base.yaml', 'pillars: {motd: mine}'],
      ['estate/collections/mine.yaml', 'pillars: {}'],
      ['estate/minions/m1/db-1.yaml', 'collections: [web]'],
      [WEB, `parent: CON\n${readText(WEB)}`],
      [WEB, `rule: {field: master, op: exists}\n${readText(WEB)}`],
    ] as const) {
      save(file, text);
      assert.match(await run('plan estate', 2), /does not belong|owns the whole estate/u);
      undo();
    }
    save('estate/collections/shop.yaml', 'parent: web');
    commit('Add the shop');
    assert.match(await run('apply estate'), /1 to create, 0 to change, 0 to delete/u);
  });
}

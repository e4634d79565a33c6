import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TestCli } from '@colonnade/test-support/cli/harness';

/** The tools of the files suite, whose repository `main` owns the whole estate. */
export type TestRepository = {
  run(line: string, code?: number, options?: Parameters<TestCli['pipe']>[1]): Promise<string>;
  /** Runs a script as the CI job that may apply, and returns its exit code and output. */
  runApplyJob(script: string): Promise<string>;
  git(...args: string[]): string;
  commit(subject: string): void;
  readText(file: string): string;
  save(file: string, text: string): void;
  edit(file: string, from: string | RegExp, to: string): void;
  undo(): void;
  fetchPillar(minionId: string): Promise<object>;
  getTokenFile(folder: string): string;
};

type ReceivedPillar = Record<string, Record<string, unknown> | undefined>;

const PAY = 'estate/collections/pay.yaml';
const BILLING = 'estate/collections/billing.yaml';
const MINION = 'estate/minions/m1/pay-1.yaml';
const SETTINGS = 'estate/estate.yaml';
const KEY = 'key-from-the-vendor';

/** Tests that secrets survive everyday git. Each test continues from the previous one. */
export function testGitSecrets(repository: TestRepository): void {
  const { run, git, commit, readText, save, edit, undo } = repository;
  const fetchPillar = async () => (await repository.fetchPillar('pay-1')) as ReceivedPillar;
  const asEditor = () => ({ env: { COLONNADE_TOKEN_FILE: repository.getTokenFile('dev') } });
  const appendSettings = (text: string) => edit(SETTINGS, /$/u, `${text}\n`);
  const extractProposalId = (output: string) => /Proposal (\w+)/u.exec(output)?.[1];
  const revert = () => git('revert', '--no-edit', 'HEAD');
  async function applyInCi(code = 0): Promise<string> {
    const output = await repository.runApplyJob('colonnade apply estate');
    assert.ok(output.startsWith(`${code} `) && !output.includes(KEY), output);
    return output;
  }
  async function propose(line: string, stdin: string, flag = '--propose') {
    const output = await run(`${line} ${flag} --reason 'For a pull request'`, 9, { ...asEditor(), stdin });
    return {
      output,
      id: extractProposalId(output),
      line: /^\s*(\S+: !sealed \w+)$/mu.exec(output)?.[1] ?? assert.fail(output),
    };
  }

  test('CI stores a proposed secret without seeing it, and a revert restores a deleted collection', async () => {
    await run('repository trust main --ci estate-apply --may apply');
    await run('token create dev --role editor --save dev');
    edit(SETTINGS, /^(?:max_deletions|drop_generated):.*\n/gmu, '');
    save(MINION, 'collections: [pay]\n');
    save(
      PAY,
      'pillars:\n  shop:\n    port: 1\n    login: !generate password\n    own: !generate {type: password, per: minion}\n',
    );
    commit('Add payments');
    await run('apply estate');

    const fieldProposal = await propose('pillar set shop --collection pay --field token --secret', KEY);
    const pillarProposal = await propose(
      'pillar create vendor --collection pay --secret',
      `${KEY}-2`,
      '--for-git',
    );
    assert.doesNotMatch(pillarProposal.output, /colonnade proposal/u);
    assert.equal(JSON.parse(await run(`proposal get ${pillarProposal.id} --json`)).waiting, false);
    assert.match(await run(`proposal apply ${pillarProposal.id}`, 5), /only holds a secret for git/u);
    const plain = 'pillar create plain --collection pay --value 1 --for-git --reason No';
    assert.match(await run(plain, 7), /not a new secret/u);
    edit(PAY, /$/u, `    ${fieldProposal.line}\n  ${pillarProposal.line}\n`);
    commit('Add the keys');
    assert.match(
      await applyInCi(),
      new RegExp(
        `shop:token in collection pay gets the secret that dev proposed in ${fieldProposal.id}`,
        'u',
      ),
    );
    const previous = await fetchPillar();
    assert.deepEqual([previous.shop?.token, previous.vendor], [KEY, `${KEY}-2`]);
    assert.match(await run(`proposal get ${pillarProposal.id}`), /state +closed.*outcome +secret used/su);
    assert.match(await run('history vendor --collection pay'), /with secrets from dev/u);

    git('rm', '--quiet', PAY, MINION);
    appendSettings('drop_generated: ["shop:login", "shop:own"]');
    commit('Drop payments');
    assert.match(
      await run('apply estate --format markdown'),
      /> \*\*Warning: this plan removes stored secrets\.\*\*.*Secrets that are removed.*- shop:token in collection pay\n/su,
    );
    assert.equal((await fetchPillar()).shop, undefined);
    revert();
    assert.match(await applyInCi(), /shop:login in collection pay is restored from the history/u);
    assert.deepEqual(await fetchPillar(), previous);
  });

  test('a collection and its secrets are renamed in the files, and only a person can finish the move', async () => {
    const previous = await fetchPillar();
    await run('pull estate');
    assert.match(readText(PAY), /token: !secret *\n +vendor: !secret *\n/u);
    git('mv', PAY, BILLING);
    edit(MINION, 'pay', 'billing');
    const entry = '{from: "collection pay", to: "collection billing"}';
    const refused = await run('plan estate', 2);
    assert.ok(refused.includes(entry), refused);
    assert.match(refused, /billing\.yaml:6: collection billing: shop:token: /u);
    edit(BILLING, 'token:', 'api_key:');
    appendSettings(
      `max_deletions: 0\nmoved:\n  - ${entry}\n  - {from: "collection pay shop:token", to: "collection billing shop:api_key"}`,
    );
    commit('Rename payments');
    const output = await applyInCi(9);
    assert.match(output, /Someone with secret:reveal runs: colonnade proposal apply/u);
    const id = extractProposalId(output);
    assert.match(await repository.runApplyJob(`colonnade proposal apply ${id}`), /^4 .*secret:reveal/su);
    assert.match(
      await run(`proposal get ${id}`),
      /vendor in collection pay moves to vendor in collection billing.*pay is renamed to billing/su,
    );
    assert.deepEqual(await fetchPillar(), previous);
    await run(`proposal apply ${id} --yes`);
    assert.match(await run(`proposal get ${id}`), /vendor in collection pay moves to/u);
    const { token, ...others } = previous.shop ?? {};
    assert.deepEqual(await fetchPillar(), { ...previous, shop: { ...others, api_key: token } });
    edit(SETTINGS, 'max_deletions: 0\n', '');
    commit('Allow deletions again');
    assert.match(await run('apply estate'), /No changes/u);
  });

  test('a plan names the permission that its apply needs, and a replaced secret is drift', async () => {
    edit(BILLING, 'port: 1', 'port: !secret-ref vendor');
    assert.match(
      await run('plan estate', 0, asEditor()),
      /Permissions\n +! shop in collection billing: .*secret:reveal for vendor.*You do not have it/u,
    );
    undo();
    const stdin = '[{name: app, password: !secret first}]';
    await run('pillar create roles --collection billing --as yaml', 0, { stdin });
    await run('pull estate');
    commit('Take over the roles');
    await run('apply estate');
    await run('pillar replace roles --collection billing --field 0:password', 0, {
      ...asEditor(),
      stdin: 'second',
    });
    await run('pillar set shop --collection billing --field user --value app');
    await run('pillar replace shop --collection billing --field api_key', 0, { ...asEditor(), stdin: KEY });
    const drift = await run('plan estate', 5);
    assert.match(drift, /drift: .*roles in collection billing was changed by dev.*colonnade pull/su);
    assert.match(drift, /shop in collection billing was changed by .*; then given a new secret by dev/u);
    await run('pull estate');
    commit('Take over the password');
    await run('apply estate');
  });

  test('a supplier cannot approve their secret, and a revert says how to get the old one back', async () => {
    const previous = await fetchPillar();
    await run('token create second --role editor --save second');
    const asSecond = { env: { COLONNADE_TOKEN_FILE: repository.getTokenFile('second') } };
    const key = await propose('pillar replace vendor --collection billing', `${KEY}-bad`);
    await run('protection set keys --collection billing --approver dev --approver second');
    async function review(): Promise<string> {
      const id = extractProposalId(await run('apply estate', 9));
      return await run(`proposal approve ${id} --apply --yes`, 0, asSecond);
    }
    edit(BILLING, /vendor: !secret */u, key.line);
    commit('Replace the vendor key');
    const id = extractProposalId(await run('apply estate', 9));
    assert.match(
      await run(`proposal get ${id}`),
      /the secret that dev proposed.*dev supplied a secret.*\(from second\)/su,
    );
    assert.match(
      await run(`proposal approve ${id} --yes`, 4, asEditor()),
      /^colonnade: you supplied one of its secrets/u,
    );
    await review();
    assert.equal((await fetchPillar()).vendor, `${KEY}-bad`);
    assert.match(await run('history vendor --collection billing'), /a secret from dev .*approved by second/u);
    assert.doesNotMatch(await run('plan estate'), /keeps the newer secret/u);

    revert();
    const plan = await run('plan estate');
    const earlier = /vendor in collection billing keeps the newer secret from dev, .*?"(!sealed \w+)"/u.exec(
      plan,
    )?.[1];
    edit(BILLING, /vendor: !secret */u, `vendor: ${earlier ?? assert.fail(plan)}`);
    edit(BILLING, /login: !generate.*(?:\n {6}.*)*/u, 'login: false');
    appendSettings('drop_generated: ["shop:login"]');
    commit('Bring back the key, and drop the login');
    const restoring = extractProposalId(await run('apply estate', 9));
    assert.match(await run(`proposal approve ${restoring} --yes`, 4, asEditor()), /you supplied/u);
    const removal = await review();
    assert.match(await run(`proposal get ${restoring}`), /vendor .* is restored .* supplied by dev/u);
    assert.match(await run('history vendor --collection billing'), /with a restored secret from dev/u);
    assert.match(removal, /Secrets that are removed\n +- shop:login .*Warning: this plan removes/su);
    assert.doesNotMatch(removal, /shop in collection billing: colonnade pillar reveal/u);
    assert.equal((await fetchPillar()).vendor, previous.vendor);

    revert();
    const restored = await review();
    assert.match(restored, /shop:login in collection billing is restored from the history/u);
    assert.doesNotMatch(restored, /new generated values/u);
    assert.deepEqual(await fetchPillar(), previous);
    await run("protection delete keys --yes --emergency --reason 'The test is over'");
    const current = /confirm the newer one, write "(!sealed \w+)"/u.exec(await run('plan estate'))?.[1];
    edit(BILLING, /vendor: !secret */u, `vendor: ${current}`);
    assert.doesNotMatch(await run('plan estate'), /keeps the newer secret/u);
    undo();
  });

  test('exposure traces a secret that CI stored to the person who proposed it', async () => {
    const exposure = await run('exposure --user dev');
    assert.match(exposure, /shop.*api_key/u);
    assert.match(exposure, /vendor/u);
  });

  test('a proposed secret fits only its own field, and replacing it by hand is drift', async () => {
    const { line } = await propose('pillar replace shop --collection billing --field api_key', `${KEY}-3`);
    edit(BILLING, 'port: 1', line.replace('api_key', 'port'));
    assert.match(await run('plan estate', 2), /has this secret at another path/u);
    undo();
    edit(BILLING, /api_key: !secret */u, line);
    commit('Replace the key');
    await run('render estate --out rendered --minion pay-1 --master m1');
    assert.match(readText('rendered/minions/pay-1.sls'), /api_key/u);
    assert.doesNotMatch(await applyInCi(), /Warning/u);
    assert.equal((await fetchPillar()).shop?.api_key, `${KEY}-3`);
    await run('plan estate --check');
    await run('pillar replace shop --collection billing --field api_key', 0, { ...asEditor(), stdin: KEY });
    assert.match(await run('plan estate', 5), /drift: .*shop:api_key: the secret was replaced by dev/u);
    await run('pull estate');
    commit('Take over the key');
    await run('apply estate');
    edit(BILLING, /api_key: !secret */u, line);
    assert.match(await run('plan estate', 2), /files restore only what an apply removed/u);
    undo();
  });

  test('files do not bring back secrets that were deleted by hand', async () => {
    const stdin = '{word: !secret leaked, made: !generate password}';
    await run('pillar create leak --collection billing --as yaml', 0, { stdin });
    const { leak } = await fetchPillar();
    await run('pull estate');
    commit('Take over two secrets');
    await run('apply estate');
    await run('pillar delete leak --collection billing --yes');
    await run('pull estate');
    commit('Take over their deletion');
    await run('apply estate');
    edit(BILLING, /$/u, '  leak: {word: !secret }\n');
    assert.match(await run('plan estate', 2), /files restore only what an apply removed/u);
    edit(BILLING, 'word: !secret ', 'made: !generate password');
    commit('Generate a password again');
    assert.match(await applyInCi(), /leak:made in collection billing gets a new value/u);
    assert.notEqual((await fetchPillar()).leak?.made, leak?.made);
  });

  test('files cannot take the secret of a closed proposal', async () => {
    const closed = await propose('pillar create late --collection billing --secret', KEY);
    await run(`proposal close ${closed.id}`, 0, asEditor());
    edit(BILLING, /$/u, `  ${closed.line}\n`);
    assert.match(await run('plan estate', 2), /nor an open proposal for it has a secret with this ID/u);
    undo();
  });

  test('a revert restores removed fields, unless they are listed as dropped or were purged', async () => {
    const previous = await fetchPillar();
    edit(BILLING, /api_key: !secret */u, 'other: 1');
    edit(BILLING, /login: !generate.*(?:\n {6}.*)*/u, 'login: false');
    appendSettings('drop_generated: ["shop:login"]');
    commit('Drop two secrets');
    assert.match(
      await applyInCi(),
      /Secrets that are removed\n +- shop:login in .*\n +- shop:api_key in .*Warning: this plan/su,
    );
    revert();
    appendSettings('drop_generated: ["shop:login"]');
    assert.match(await run('plan estate'), /shop:login in collection billing gets a new value/u);
    undo();
    await applyInCi();
    assert.deepEqual(await fetchPillar(), previous);

    await run('pillar create old --collection billing --as yaml', 0, { stdin: '{word: !secret gone}' });
    await run('pillar purge old --collection billing --yes');
    await run('pull estate');
    edit(BILLING, /$/u, '  old: {word: !secret }\n');
    assert.match(await run('plan estate', 2), /no secret is stored at this path/u);
    edit(BILLING, / {2}old: .*\n/u, '');
    git('commit', '--quiet', '--all', '--allow-empty', '--message', 'Pull');
  });

  test('a person moves fields and pillars at once, and a protection still holds the move', async () => {
    const previous = await fetchPillar();
    const { api_key, login, ...others } = previous.shop ?? {};
    edit(BILLING, / +api_key: !secret *\n/u, '');
    edit(BILLING, / +login: !generate.*(?:\n {6}.*)*\n/u, '');
    edit(
      BILLING,
      / {2}vendor:/u,
      '  app:\n    key: !secret\n    login: !generate password\n    fresh: !generate password\n  supplier:',
    );
    const entries = [
      ['shop:api_key', 'app:key'],
      ['shop:login', 'app:login'],
      ['vendor', 'supplier'],
    ].map(([from, to]) => `{from: "collection billing ${from}", to: "collection billing ${to}"}`);
    edit(SETTINGS, /^moved:\n(?: +- .*\n)+/mu, `moved: [${entries.join(', ')}]\n`);
    commit('Split the shop');
    assert.doesNotMatch(await run('apply estate'), /Warning/u);
    const { shop, app, supplier } = await fetchPillar();
    assert.deepEqual([shop, app?.key, app?.login, supplier], [others, api_key, login, previous.vendor]);
    assert.equal(typeof app?.fresh, 'string');
    assert.match(await run('exposure --user dev'), /app +key +wrote/u);

    await run('token create lead --role editor --role secret-reader --save lead');
    await run('protection set billing --collection billing --approver lead --via main');
    edit(BILLING, '    key:', '    secret_key:');
    edit(
      SETTINGS,
      /^moved:.*/mu,
      'moved: [{from: "collection billing app:key", to: "collection billing app:secret_key"}]',
    );
    commit('Rename the key');
    assert.match(await repository.runApplyJob('colonnade plan estate'), /billing needs 2 approvals\./u);
    assert.match(await run('plan estate', 0, asEditor()), /billing needs 1 approval\./u);
    const id = extractProposalId(await run('apply estate', 9, asEditor()));
    assert.match(await run(`proposal apply ${id}`, 5), /needs 1 approval/u);
    const asLead = { env: { COLONNADE_TOKEN_FILE: repository.getTokenFile('lead') } };
    await run(`proposal approve ${id} --apply --yes`, 0, asLead);
    assert.equal((await fetchPillar()).app?.secret_key, api_key);
    await run("protection delete billing --yes --emergency --reason 'The test is over'");
  });

  test('a protected collection is renamed by widening its protection for a while', async () => {
    const asSecond = { env: { COLONNADE_TOKEN_FILE: repository.getTokenFile('second') } };
    const approve = (output: string) =>
      run(`proposal approve ${extractProposalId(output)} --apply --yes --reason Fine`, 0, asSecond);
    const protect = async (scopeFlag: string) =>
      approve(await run(`protection set live ${scopeFlag} --approver second --propose --reason Rename`, 9));
    save('estate/collections/old.yaml', 'pillars:\n  port: 1\n');
    commit('Add a collection');
    await run('apply estate');
    await run('protection set live --collection old --approver second');
    git('mv', 'estate/collections/old.yaml', 'estate/collections/new.yaml');
    edit(SETTINGS, /^moved:.*(?:\n +- .*)*/mu, 'moved: [{from: "collection old", to: "collection new"}]');
    commit('Rename the collection');
    assert.match(await run('plan estate', 7), /colonnade protection set live --base --propose/u);
    await protect('--base');
    assert.match(await approve(await run('apply estate', 9)), /old is renamed to new/u);
    await protect('--collection new');
    const proposed = await run('pillar set port --collection new --value 2 --propose --reason Port', 9);
    assert.match(await approve(proposed), /the repository main owns port, so applying this causes drift/u);
    assert.match(
      await run(`proposal get ${extractProposalId(proposed)}`),
      /approved +by second, at \S+: Fine/u,
    );
    await run("protection delete live --yes --emergency --reason 'The test is over'");
  });

  test("a repository cannot restore the secrets of another tree's deleted collection", async () => {
    await run('collection create theirs');
    await run('pillar create word --collection theirs --secret', 0, { stdin: KEY });
    await run('pillar delete word --collection theirs --yes');
    await run('collection delete theirs --yes');
    await run('repository set main --collection billing');
    await run('pull part --repository main');
    save('part/collections/theirs.yaml', 'parent: billing\npillars:\n  word: !secret\n');
    assert.match(await run('plan part', 2), /no secret is stored at this path/u);
    await run('repository set main --all');
    await run('pull estate');
    commit('Own everything again');
    await run('apply estate');
  });
}

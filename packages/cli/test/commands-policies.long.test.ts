import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import {
  createBundledCli,
  getStackEnv,
  MODES,
  type TestCli,
  testSteps,
} from '@colonnade/test-support/cli/harness';
import { openShell, type Shell } from '@colonnade/test-support/cli/shell';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { POLICY_STEPS } from './steps/policies.ts';

describe('commands for policies', () => {
  const resources = new AsyncDisposableStack();
  let cli: TestCli;
  let sh: Shell;
  before(async () => {
    const stack = resources.use(await startTestStack({ env: { GENERATION_DEBOUNCE_MS: '50' } }));
    cli = resources.use(await createBundledCli(getStackEnv(stack)));
    await stack.addMaster('salt');
    for (const id of ['web-1', 'db-1']) await createEstateWriter(stack.api).minion('salt', id, []);
    sh = await openShell(cli);
    await sh(`echo '{"db-1": "Minion did not return"}' > returns.json`);
    await sh(
      `mkdir motd; echo '{name: Message, instances: merged}' > motd/technique.yaml; touch motd/init.sls`,
    );
  });
  after(() => resources.disposeAsync());

  testSteps(() => cli, POLICY_STEPS);
  // The remaining tests don't depend on the mode, so run them only once.
  if (!MODES.includes('pipe')) return;

  test('a reload uses only committed files, and a broken technique keeps its loaded version', async () => {
    await sh(`git init -q library; mkdir -p library/salt/techniques/c/{a,b}; cd library/salt
      for one in a/1 a/2 b/1; do cp -r ~/motd techniques/c/$one; done
      git add .; git commit -qm one; colonnade technique reload --yes
      echo 'instances: few' > techniques/c/a/1/technique.yaml
      echo '{instances: one, parameters: {type: 7}}' > techniques/c/a/2/technique.yaml
      echo 'b: Site <host>' > techniques/default-directive-names.conf
      git add .; git commit -qm two; echo 'instances: one' > techniques/c/b/1/technique.yaml`);
    const output = await sh('colonnade technique reload --repository library/salt --yes', 7);
    assert.match(output, /a\/1\/technique.yaml:1: instances: must be/);
    assert.match(output, /techniques\/c\/a\/2: .*schema/);
    assert.match(output, /not committed.*b\/1\/technique.yaml/);
    assert.match(await sh('colonnade technique list'), /a\/1 +merged.*\na\/2 +merged.*\nb\/1 +merged/);
    assert.match(await sh('colonnade directive create site b/1 --root'), /"name":"Site <host>"/);
    assert.match(await sh('colonnade directive create site b --root', 3), /use b\/1/);
  });

  test('a rule loses a directive only with --yes', async () => {
    const set = 'colonnade rule set two --root --directive a';
    assert.match(await sh(`${set} --directive b; ${set}`, 2), /rule\/two loses b /);
    await sh(`${set} --yes`);
  });

  test('a pre-hook can refuse, and the commit holds only the technique', async () => {
    await sh(`colonnade technique init --repository 'my repo'; cd 'my repo'; rm ncf/*/*reload.sh
      printf '#!/bin/sh\necho "asked: $1|$2"; exit 3' > ncf/pre-hooks.d/pre.modify_technique.no.sh
      chmod +x ncf/pre-hooks.d/*; cp ncf/pre-hooks.d/{*,pre.write_technique.no.disabled}
      touch other; git add other; colonnade technique write c/own/1 ~/motd`);
    const refused = await sh(
      `cp -r motd next; touch next/more; cd 'my repo'; colonnade technique write c/own/1 ~/next`,
      7,
    );
    assert.match(refused, /asked: \/.*my repo\|own\n.*exit code 3; nothing was changed/);
    const committed = await sh(`cd 'my repo'; touch techniques/c/own/1/by-hand
      ncf/post-hooks.d/post.write_technique.commit.sh . own; git ls-tree -r --name-only HEAD`);
    assert.equal(committed.replaceAll('techniques/c/own/1/', ''), 'by-hand\ninit.sls\ntechnique.yaml\n');
  });

  const readState = (repository: string) =>
    sh(`cd ${repository}; git log --oneline; git status --short; colonnade technique list --json`);

  test('a write or a deletion refuses --propose and --emergency before it changes anything', async () => {
    await sh(
      'colonnade technique init --repository asked; colonnade technique write c/asked/1 motd --repository asked',
    );
    const state = await readState('asked');
    for (const option of ['--propose', '--emergency']) {
      const rest = `--repository asked --yes ${option} --reason why`;
      const written = await sh(`colonnade technique write c/asked/2 motd ${rest}`, 2);
      assert.match(written, new RegExp(`technique reload --repository \\S+asked ${option} --reason`));
      const deleted = await sh(`colonnade technique delete asked/1 ${rest}`, 2);
      assert.match(deleted, new RegExp(`pillar delete technique/asked/1 --base ${option} --reason`));
    }
    assert.equal(await readState('asked'), state);
  });

  test("a write's reason reaches the history through the reload hook", async () => {
    await sh(`colonnade technique init --repository reasoned
      colonnade technique write c/reasoned/1 motd --repository reasoned --reason 'For the audit'`);
    assert.match(await sh('colonnade history technique/reasoned/1 --base --json'), /For the audit/);
  });

  test('a new schema is refused while a directive does not fit it', async () => {
    const write = 'colonnade technique write c/typed/1 typed --repository schemas';
    const requireField = (field: string) =>
      `echo '{instances: one, parameters: {type: object, required: [${field}]}}' > typed/technique.yaml`;
    await sh(`colonnade technique init --repository schemas; cp -r motd typed; ${write}
      echo 'line: Hello' | colonnade directive create greet typed/1 --root --parameters -`);
    const state = await readState('schemas');
    assert.match(await sh(`${requireField('text')}; ${write}`, 7), /directive\/greet in base.*text/);
    assert.equal(await readState('schemas'), state);
    const reload = `cp typed/* schemas/techniques/c/typed/1; git -C schemas commit -qam 'By hand'
      colonnade technique reload --repository schemas --yes`;
    assert.match(await sh(reload, 7), /directive\/greet in base.*text/);
    assert.match(await sh(`${requireField('line')}; ${write}`), /loaded, clock/);
  });

  // This test comes last, because its protection holds every later write.
  test('under a protection, a write is refused before the commit, with steps that work', async () => {
    const write = (version: number) => `colonnade technique write c/held/${version} motd --repository held`;
    await sh(`colonnade technique init --repository held; ${write(1)}
      colonnade token create lead --role admin; colonnade collection create prod
      colonnade protection set prod --collection prod --approver lead`);
    const state = await readState('held');
    assert.match(await sh(write(2), 5), /protection prod.*technique reload --repository \S+held --propose/s);
    assert.equal(await readState('held'), state);
    // Nothing is held if the technique is unchanged.
    await sh(write(1));
    // An edited hook may do anything, so it runs.
    const edited = await sh(
      `echo '# Edited' >> held/ncf/post-hooks.d/post.write_technique.reload.sh; ${write(2)}`,
      7,
    );
    assert.match(edited, /may differ.*colonnade technique reload --repository \S+held/);
    await sh(`rm held/ncf/*/*reload.sh; ${write(3)}`);
    const propose = 'colonnade technique reload --repository held --propose --reason why --yes';
    assert.match(await sh(propose, 9), /Proposal \w+ is pending/);
  });
});

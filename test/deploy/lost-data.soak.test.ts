// Follows one host through lost data and outdated folders. Each test builds on the previous one.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { SimulatedHost } from './hosts.ts';
import { compileInSalt, type Operator } from './operator.ts';
import { LIST_PART_UNITS } from './part-units.ts';
import { type SingleHost, startSingleHost } from './single-host.ts';
import { LONG_WAIT, skipWithoutSite } from './site.ts';

const DRY_RUN = 'colonnade deploy apply --dry-run 2>&1';
const ALARM = /warning: this |lost-data\.md/u;
const STORE = 'pillar-api';
const KEYS = 'crypto-kms nats';

describe('deploy on one host', { skip: await skipWithoutSite(), timeout: 1_800_000 }, () => {
  let site: SingleHost;
  let operator: Operator;
  let host: SimulatedHost;

  async function decline(question: RegExp, ...args: string[]): Promise<void> {
    const keystrokes = [{ expect: 'Type "yes"', send: 'no\r' }];
    const { code, output } = await operator.terminal(['deploy', 'apply', ...args], { keystrokes });
    assert.match(output.replaceAll(/\s+/gu, ' '), question);
    assert.equal(code, 2);
  }

  /** Runs a script for each `$part` while everything is stopped. */
  const changeState = (parts: string, script: string) =>
    host.sh(`set -e; units=$(${LIST_PART_UNITS}); systemctl stop $units
cd /var/lib/colonnade; for part in ${parts}; do ${script}; done; systemctl start $units`);

  before(async () => {
    site = await startSingleHost();
    ({ operator, host } = site);
  });
  after(() => site?.[Symbol.asyncDispose]());

  test("asks before a stale folder undoes a colleague's changes", async () => {
    await operator.run(`mkdir stale; cp -a colonnade.yaml secrets hooks.d stale
cp -p hooks.d/pillar-changed/10-note hooks.d/pillar-changed/20-new
echo 'settings: {hook-runner: {LOG_LEVEL: debug}}' >>colonnade.yaml`);
    assert.ok(await site.killAfter('colonnade deploy apply', /^sh -e.$/u));
    assert.doesNotMatch(await operator.run('colonnade deploy apply 2>&1'), ALARM);
    const stale = `${DRY_RUN} --file stale/colonnade.yaml`;
    assert.match(await operator.run(stale), /out of date.*LOG_LEVEL.*20-new/u);
    await decline(/this would undo changes/u, '--file', 'stale/colonnade.yaml');
    await operator.assertRefused(
      'colonnade deploy apply --file stale/colonnade.yaml',
      /would undo changes.*add --yes/u,
    );
    assert.doesNotMatch(await operator.run(`cp -a colonnade.yaml hooks.d stale; ${stale}`), ALARM);
  });

  test('refuses hosts that have a newer release', async () => {
    const unit = '/etc/systemd/system/colonnade-pillar-api.service';
    await host.sh(`sed -i.saved 's|=/opt/colonnade/|&9|' ${unit}`);
    await operator
      .assertRefused(
        'colonnade deploy apply',
        /nothing was changed: the hosts have version 9.*backup restore/u,
      )
      .finally(() => host.sh(`mv ${unit}.saved ${unit}`));
  });

  test('gives a lost host an empty estate only once the data has been given up', async () => {
    await host.destroy();
    await host.boot();
    await operator.assertRefused('colonnade deploy apply --yes', /deployed before.*backup restore/u);
    await host.sh('[ ! -e /etc/colonnade ]');
    await operator.assertRefused('colonnade deploy uninstall --delete-data', /give up the lost data.*--yes/u);
    await operator.run('colonnade deploy uninstall --delete-data --yes; colonnade deploy apply');
    await operator.run('printf foreign | colonnade pillar create password --root --secret');
  });

  test('doctor names the master that keeps asking the empty estate', async () => {
    const problem = /master salt-east keeps asking.*backup restore/su;
    const isNamed = async () => {
      await compileInSalt(operator, 'salt-east', 'web-1');
      assert.match((await operator.attempt('colonnade health --json')).stdout, problem);
      assert.match((await operator.attempt('colonnade doctor 2>&1')).stdout, problem);
      return true;
    };
    await waitFor('the problem', isNamed, LONG_WAIT);
  });

  test('refuses to complete a restore that lacks the keys', async () => {
    assert.ok(await site.killAfter('colonnade backup restore backup --replace --yes', /estate[.]db/u));
    await host.sh('cd /var/lib/colonnade; mv replaced-* foreign');
    await operator.assertRefused('colonnade deploy apply --yes', /a restore to .* has not finished/u);
    await operator.run('colonnade backup restore backup');
    await site.assertReveals();
    assert.doesNotMatch(await operator.run(DRY_RUN), ALARM);
  });

  for (const [name, parts, replacement] of [
    ['an empty store', STORE, 'cp -a $part.real $part; find $part -mindepth 1 -delete'],
    ["another installation's store", STORE, 'cp -a foreign/$part .'],
    ['empty keys and streams', KEYS, 'cp -a $part.real $part; find $part -mindepth 1 -delete'],
    ["another installation's keys and streams", KEYS, 'cp -a foreign/$part .'],
  ] as const) {
    test(`encrypts nothing with ${name}, and recovers with the real data`, async () => {
      await changeState(parts, `mv $part $part.real; ${replacement}`);
      try {
        assert.match(await operator.run('colonnade deploy apply 2>&1'), /^warning: .*lost-data\.md/mu);
        await operator.assertRefused(
          'printf lost | colonnade pillar create meanwhile --root --secret',
          /lost-data\.md|unknown, deleted or expired/u,
        );
        assert.equal((await compileInSalt(operator, 'salt-east', 'web-1')).password, undefined);
      } finally {
        await changeState(parts, 'rm -r $part; mv $part.real $part');
      }
      await site.assertReveals();
    });
  }

  test('a backup of an empty store warns, and one of the real store does not', async () => {
    const warning = /^warning: this backup may lack your real data.*The store is empty/mu;
    await changeState(STORE, 'mv $part $part.real; cp -a $part.real $part; find $part -mindepth 1 -delete');
    try {
      const isReported = async () =>
        (await operator.attempt('colonnade health --json')).stdout.includes('The store is empty');
      await waitFor("health's problem", isReported, LONG_WAIT);
      assert.match(await operator.run('colonnade backup create of-empty 2>&1'), warning);
    } finally {
      await changeState(STORE, 'rm -r $part; mv $part.real $part');
    }
    await site.assertReveals();
    assert.doesNotMatch(await operator.run('colonnade backup create of-real 2>&1'), ALARM);
  });

  test('serves the real secret, and stores new ones', async () => {
    const isServed = async () => (await compileInSalt(operator, 'salt-east', 'web-1')).password === 'first';
    await waitFor('the secret in Salt', isServed, LONG_WAIT);
    await operator.run('printf second | colonnade pillar create later --root --secret');
  });

  test('says that a new root key outdates the safe copy', async () => {
    await operator.run('cd secrets; mv root-key old-root-key; openssl rand -base64 32 >root-key');
    assert.match(await operator.run('colonnade deploy apply --yes 2>&1'), /safe copy .* is outdated/u);
  });

  test('explains why a folder no longer works after another was recovered', async () => {
    const recover = 'mkdir other; cp colonnade.yaml other; cd other; colonnade deploy recover --yes 2>&1';
    assert.doesNotMatch(await operator.run(recover), ALARM);
    await operator.assertRefused('colonnade backup create refused', /NATS rejects .* recovered in another/u);
  });
});

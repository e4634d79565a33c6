// Upgrades the previous release under traffic, and goes back to it. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { PREVIOUS_RELEASE } from '@colonnade/contracts/handover';
import { createRecoveryKey } from '@colonnade/test-support/protectors';
import { LAST_RELEASE } from '@colonnade/test-support/releases';
import { VERSION } from '../../packages/service-kit/src/version.ts';
import type { SimulatedHost } from './hosts.ts';
import { type Site, startSite } from './site.ts';
import { formatTimeAfter, readJournal, skipWithoutTimers } from './timers.ts';
import { runWithTraffic, WRITE_EVENT_HOOK } from './traffic.ts';
import { assertFailedBackupChangesNothing, type DeployedRelease, deployRelease } from './upgrade.ts';

/** One host has no second merger or crypto-kms, so Salt's requests fail while those restart. */
const MAX_FAILURES_ON_ONE_HOST = 20;

const INTERRUPTED_APPLY = `'${process.execPath}' colonnade.cjs deploy apply >first.log 2>&1 &
until grep -qs 'restarted audit-sink' first.log; do kill -0 $! || { cat first.log; exit 1; }; sleep 0.2; done
kill -KILL $!; wait`;

/** Reads the backup's contents, apart from the secret that the traffic changes. A restore renews the ETags. */
const READ_CONTENTS = `{ colonnade pillar reveal kept --root; colonnade history kept --root --json
colonnade master list --json; } | sed 's/"etag":"[^,}]*//g'`;

/** An upgrade may stay unfinished for days, during which the previous release's jobs are the only ones. */
async function assertNotifyStillRuns(host: SimulatedHost): Promise<void> {
  await host.sh('systemctl start colonnade-notify');
  assert.doesNotMatch(await readJournal(host, 'notify'), /Skipped/u);
}

const skip = await skipWithoutTimers();

function describeUpgrade(name: string, hostCount: number, addTests?: (getSite: () => Site) => void): void {
  describe(name, { skip, timeout: 2_700_000 }, () => {
    let site: Site;
    let hosts: readonly SimulatedHost[];
    let old: DeployedRelease;
    let contents: string;

    before(async () => {
      site = await startSite(addTests ? 4 : 3);
      hosts = site.hosts.all.slice(0, hostCount);
      await site.operator.run(WRITE_EVENT_HOOK);
      if (hostCount > 1) {
        old = await deployRelease(LAST_RELEASE, site, hosts, { instances: { 'hook-runner': 2 } });
      } else {
        const to = [await createRecoveryKey(site.operator.resolvePath('recovery'))];
        const jobs = { backup: { at: formatTimeAfter(12 * 60), to }, notify: 'cat >/dev/null' };
        old = await deployRelease(LAST_RELEASE, site, hosts, jobs, '--recovery-key recovery');
      }
      await old.run('printf kept | colonnade pillar create kept --root --secret');
      contents = await old.run(READ_CONTENTS);
    });
    after(() => site?.[Symbol.asyncDispose]());

    test('a dry run names the backup and the steps', async () => {
      const { stdout, stderr } = await site.operator.attempt('colonnade deploy apply --dry-run');
      assert.match(stdout, /\/before-\S+\s+create a backup/u, stderr);
      assert.match(stderr, /^During the upgrade: Salt keeps getting pillars/mu);
      assert.match(stderr, /^After the upgrade: Update the Salt module on salt-east\./mu);
    });

    test('a failed backup changes nothing', () => assertFailedBackupChangesNothing(site));

    test('an interrupted and repeated upgrade loses no write or event, and Salt keeps its pillars', async (t) => {
      const { operator } = site;
      async function upgrade(): Promise<void> {
        await operator.run(INTERRUPTED_APPLY);
        if (hostCount === 1) await assertNotifyStillRuns(site.hosts.all[0]);
        const backup = (await operator.run('ls -d before-*')).trim();
        const output = await operator.run('colonnade deploy apply 2>&1');
        t.diagnostic(output);
        // No retry, because `apply` returns only once the API serves.
        await operator.run('colonnade pillar create afterwards --root --value 1');
        assert.match(output, new RegExp(`${backup}' --replace" with the CLI of ${PREVIOUS_RELEASE}`, 'u'));
        assert.doesNotMatch(output, /backing up|stopping all|restarted (mongodb|redis)/u);
        assert.equal((await operator.run('ls -d before-*')).trim(), backup);
      }
      const failed = await runWithTraffic(site, t, upgrade, hosts, {
        saltConfig: { module_dirs: [`${old.dir}/infra/salt/colonnade_salt`] },
        expectsEveryEvent: true,
      });
      assert.ok(failed <= (hostCount === 1 ? MAX_FAILURES_ON_ONE_HOST : 0), `${failed} requests failed`);
      assert.deepEqual(await old.listRunningVersions(), [VERSION]);
      assert.equal(await operator.run('colonnade deploy apply --dry-run'), '');
    });

    test('the backup is private, and git ignores it', async () => {
      assert.equal(await site.operator.run('find before-* -maxdepth 0 -perm /077'), '');
      assert.doesNotMatch(
        await site.operator.run('git init -q; git add -A --dry-run; rm -rf .git'),
        /before-/u,
      );
    });

    test('the previous CLI refuses to apply', async () => {
      const { code, stderr } = await old.attempt('colonnade deploy apply');
      assert.notEqual(code, 0);
      assert.match(stderr, /nothing was changed: .*at version .*restore a backup/u);
    });

    test('the previous CLI restores the backup, which brings its release back', async () => {
      const output = await old.run('colonnade backup restore before-* --replace --yes 2>&1');
      assert.doesNotMatch(output, /lost-data\.md|made the backup/u);
      assert.deepEqual(await old.listRunningVersions(), [PREVIOUS_RELEASE]);
      assert.equal(await old.run(READ_CONTENTS), contents);
      assert.match(await old.run('colonnade pillar reveal password --root'), /t\d{13}/u);
      // The name is free again, because that pillar came after the backup.
      await old.run('colonnade pillar create afterwards --root --value 2; colonnade deploy apply');
    });

    test('a second upgrade takes a new backup, and the master keeps its bridge key', async () => {
      const { operator } = site;
      const readKey = () => operator.run("grep -rho 'bridge_key.*' secrets/masters/salt-east");
      const key = await readKey();
      await old.run('printf first | colonnade pillar replace password --root');
      await operator.run('colonnade deploy apply; colonnade deploy master salt-east');
      assert.equal((await operator.run('ls -d before-* | wc -l')).trim(), '2');
      assert.equal(await readKey(), key);
      await site.waitForSaltPassword('first');
      await site.retryCommand('colonnade doctor');
    });

    addTests?.(() => site);
  });
}

describeUpgrade('one host installed by the previous release', 1);

describeUpgrade('three hosts installed by the previous release', 3, (getSite) => {
  test('a host removed from colonnade.yaml is stopped and wiped after confirmation', async () => {
    const { operator, hosts, writeSiteConfig } = getSite();
    const [a, b, c, d] = hosts.all as [SimulatedHost, SimulatedHost, SimulatedHost, SimulatedHost];
    const config = { settings: {}, instances: { 'hook-runner': 2 }, url: `https://${a.address}:8443` };
    await writeSiteConfig(config);
    await operator.run('colonnade deploy apply');
    await writeSiteConfig({ ...config, hosts: [a, b, c].map(({ address }) => address) });
    await operator.assertRefused('colonnade deploy apply', new RegExp(`stop ${d.address} .*add --yes`, 'u'));
    assert.notEqual(await d.sh("pgrep -f '[l]ib/pillar-api'"), '');
    assert.match(
      await operator.run('colonnade deploy apply --yes 2>&1'),
      /stopped, and its secrets are deleted/u,
    );
    assert.equal(
      await d.sh("pgrep -f '[l]ib/pillar-|[h]aproxy'; ls -d /etc/colonnade /opt/colonnade 2>/dev/null; true"),
      '',
    );
  });

  test('the credentials that the removed host held can be renewed', async () => {
    const site = getSite();
    const { operator } = site;
    const names = [
      'pillar-api.nk',
      'admin-token',
      'mongodb-pillar-api',
      'pillar-merger.nk',
      'redis-merger',
      'mongodb-pillar-merger',
    ];
    await operator.run(
      `cp secrets/admin-token old-token; colonnade deploy apply --yes ${names.map((name) => `--renew ${name}`).join(' ')}`,
    );
    await operator.run('! cmp -s old-token secrets/admin-token');
    await site.retryCommand('colonnade pillar reveal password --root');
    await assert.rejects(
      operator.run('COLONNADE_TOKEN_FILE=old-token colonnade whoami'),
      /unknown, deleted or expired/u,
    );
    await operator.run('cp old-token secrets/admin-token');
    await operator.assertRefused('colonnade deploy apply --yes', /admin-token is out of date/u);
    await operator.run('rm secrets/admin-token; colonnade deploy recover; colonnade whoami');
    await site.waitForSaltPassword('first');
  });

  test('a lost secrets folder is rebuilt', async () => {
    const site = getSite();
    const { operator } = site;
    await operator.run('mv secrets lost; colonnade deploy recover --yes; cp -r lost/masters secrets');
    await site.waitForSaltPassword('first');
    await site.retryCommand('colonnade doctor');
  });

  test('Redis gets a certificate from the new CA only after confirmation while a master still has the old CA', async () => {
    const site = getSite();
    const { operator } = site;
    await operator.run(`rm secrets/redis-${site.hosts.all[0].address}.crt`);
    await operator.assertRefused('colonnade deploy apply', /salt-east cannot check .*add --yes/u);
    await site.waitForSaltPassword('first');
    await operator.run('colonnade deploy master salt-east; colonnade deploy apply');
    await site.waitForSaltPassword('first');
  });
});

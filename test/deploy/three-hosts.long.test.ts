// Follows an installation through the commands in docs/operate/install.md, docs/operate/backup.md and `--help`. Each
// test builds on the previous one. Three hosts keep a core busy even when they are idle, so whatever works on a single
// host is tested last.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import https from 'node:https';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { soakTest } from '@colonnade/test-support/soak-test';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { formatExampleCommand } from '../../packages/cli/src/terminal/command-line.ts';
import { hostExamples } from '../examples/examples.ts';
import { createMasterRoot } from '../salt/installer/master-root.ts';
import { runBackupJob } from './backup-job.ts';
import { beginAuditSearch, findLeader, prepareTakeover, VETO_HOOKS } from './failover.ts';
import type { SimulatedHost } from './hosts.ts';
import { type Operator, recomputeBackupChecksums } from './operator.ts';
import { BUILD_SECOND_RELEASE } from './second-release.ts';
import { cutLinkDuringSaltRequests } from './silent-host.ts';
import { LONG_WAIT, readAuditLog, type Site, type SiteContents, skipWithoutSite, startSite } from './site.ts';

async function assertRunsSecondRelease(host: SimulatedHost, services: readonly string[]): Promise<void> {
  const running = await host.sh("pgrep -af '^second |[l]ib/.*cjs' | cut -d ' ' -f 2,3 | grep -v colonnade");
  assert.deepEqual(running.trim().split('\n').sort(), services.map((name) => `second ${name}`).sort());
}

describe('an installation on three hosts', { skip: await skipWithoutSite(), timeout: 1_800_000 }, () => {
  let site: Site;
  let operator: Operator;
  let a: SimulatedHost;
  let b: SimulatedHost;
  let c: SimulatedHost;
  let backedUp: SiteContents;
  const untriedExamples = new Set(hostExamples);

  async function runExample(example: string, extraArgs = ''): Promise<string> {
    untriedExamples.delete(example);
    // Keep the backups inside the test's own folder.
    const command = formatExampleCommand(example).replace('/mnt/backups', 'backups');
    return await operator.run(`${command} ${extraArgs}`);
  }

  const buildPlacement = (kms: readonly SimulatedHost[], extraInstances: object = {}) => ({
    instances: { 'hook-runner': 2, 'crypto-kms': kms.map(({ address }) => address), ...extraInstances },
  });
  const first = () => buildPlacement([a, c]);
  const buildScaledConfig = () => buildPlacement([a, b], { 'pillar-merger': 4 });
  const buildSingleHostConfig = () => ({
    hosts: [b.address],
    url: undefined,
    ports: { api: 443, redis: 7380, 'crypto-kms': 9082 },
  });

  before(async () => {
    site = await startSite();
    ({ operator } = site);
    [a, b, c] = site.hosts.all;
    await operator.run(`${VETO_HOOKS}\n${BUILD_SECOND_RELEASE}`);
  });
  after(() => site?.[Symbol.asyncDispose]());

  test('one command installs it, and Salt gets a secret', async () => {
    await site.writeSiteConfig(first());
    assert.match(
      await runExample('deploy apply --dry-run'),
      new RegExp(`^${c.address}: mongodb +install$`, 'mu'),
    );
    await operator.run('[ ! -e secrets ]');
    await runExample('deploy apply');
    assert.equal(await operator.run('colonnade deploy apply --dry-run'), '');
    await a.sh('/opt/colonnade/bin/colonnade audit tail --lines 1 --once');
    await runExample('deploy master salt-east');
    // Only salt-north waits for the node-ready hook.
    await operator.run('colonnade master set salt-east --serve live');
    // With this key set, every pillar below travels encrypted, even after the Redis failover.
    await operator.run('grep -F "bridge_key: " secrets/masters/salt-east/options.yaml');
    await operator.run('printf first | colonnade pillar create password --root --secret');
    await site.waitForSaltPassword('first');
    const report = await site.retryCommand('colonnade doctor');
    assert.match(report, /stream KMS_STATE +3 of 3 copies/u);
    assert.match(report, /^ok +sealed bridge +no plain requests/mu);
    assert.match(report, /^ok +paths between hosts +every host/mu);
    assert.match(report, /^ok +hooks +the same on/mu);
    assert.match(report, /^ok +proven backup +none yet/mu);
    assert.equal(await a.sh('systemd-analyze verify /etc/systemd/system/colonnade-*.service 2>&1'), '');
    await a.sh(
      'systemd-analyze security --offline=true --threshold=20 $(grep -L Type=oneshot /etc/systemd/system/colonnade-*.service)',
    );
  });

  test('root on a host needs no setup to examine it, and the repair job leaves working servers alone', async () => {
    const run = (command: string) =>
      waitFor(command, () => b.sh(`/opt/colonnade/bin/colonnade ${command}`), LONG_WAIT);
    assert.match(await run('health --json'), /"problems"/u);
    assert.match(await run('status'), /^pillar-merger /mu);
    assert.match(await run('doctor'), new RegExp(`^ok +nats on ${b.address} `, 'mu'));
    assert.equal(await b.sh('systemctl start colonnade-repair; cat /run/colonnade-repair/*.json'), '[]');
    untriedExamples.delete('deploy repair');
  });

  test('the installer connects a master through Sentinel', async () => {
    await runExample('deploy master salt-east --installer join-east');
    await using master = await createMasterRoot();
    const output = await master.install(operator.resolvePath('join-east'), '--dry-run');
    assert.match(output, /^Tested: .*Redis, sealed bridge, a new minion's pillar/mu);
  });

  test('a Salt compile produces one trace, through crypto-kms to its audit record', async () => {
    await waitFor(
      'the trace of a merge',
      async () => {
        const merges = (await readAuditLog(a))
          .split('\n')
          .filter((line) => line.includes('/bridge/salt-east/web-1'));
        const spans = site.collector.spans.filter(({ traceId }) =>
          merges.some((line) => line.includes(traceId)),
        );
        return [...Map.groupBy(spans, ({ traceId }) => traceId).values()].some((trace) =>
          ['pillar-merger', 'crypto-kms'].every((service) =>
            trace.some(({ name }) => name.startsWith(service)),
          ),
        );
      },
      LONG_WAIT,
    );
  });

  soakTest(
    'doctor reports a wrong clock, a small disk, a master without a user, and upcoming expirations',
    async () => {
      await c.sh('mount -t tmpfs -o size=1m tmpfs /var/lib/colonnade/proxy');
      await operator.run(`colonnade master create salt-west
echo 'const { now } = Date; Date.now = () => now() + 3640 * 86400000' >tenth-year.cjs`);
      const { stdout } = await waitFor(
        'a report with the streams and the masters',
        async () => {
          const report = await operator.attempt(
            'export NODE_OPTIONS=--require=./tenth-year.cjs; colonnade doctor',
          );
          assert.doesNotMatch(report.stdout, /^FAULT streams /mu);
          assert.match(report.stdout, /salt-west/u);
          return report;
        },
        LONG_WAIT,
      );
      await c.sh('umount /var/lib/colonnade/proxy');
      await operator.run('colonnade master delete salt-west --yes');
      const problems = [
        'clock .*NTP',
        'disk .*proxy',
        'Redis users .*salt-west',
        'tokens .*salt-east',
        'certificates .*replace the CA',
        'backup +none yet',
        'proven backup +none yet',
      ];
      for (const problem of problems) assert.match(stdout, new RegExp(`FAULT ${problem}`, 'u'));
    },
  );

  soakTest('apply asks before it drops a bridge key that a master still uses', async () => {
    await operator.run(`mv secrets/bridge-key secrets/old-bridge-key; colonnade bridge-key secrets/bridge-key
colonnade deploy apply --yes`);
    await site.waitForSaltPassword('first');
    await site.retryCommand('colonnade doctor | grep "^WARN *bridge keys .*salt-east uses an old"');
    await operator.assertRefused(
      'mv secrets/old-bridge-key former-key; colonnade deploy apply',
      /drop a bridge key that salt-east may still need.*add --yes/u,
    );
    await operator.run('mv former-key secrets/bridge-key; colonnade deploy apply --yes');
    await site.waitForSaltPassword('first');
  });

  test('when the first host and its disk are lost, the others keep working and an empty host replaces it', async (t) => {
    assert.equal(await findLeader([a, b]), a);
    const takeover = await prepareTakeover(site, b);
    const search = await beginAuditSearch(site, c);
    const readAuditIds = async (host: SimulatedHost) =>
      new Set((await readAuditLog(host)).match(/"auditID":"[^"]+"/gu));
    const recordedIds = await readAuditIds(a);
    assert.ok(recordedIds.size > 0);
    const readRuns = async () =>
      JSON.parse(await site.retryCommand('colonnade hooks history --event pillar-changed --json')).items;
    const firstRun = (await readRuns()).at(-1);
    assert.ok(firstRun);
    const lastFailureMs = await cutLinkDuringSaltRequests(site, a, 'first', {
      onCut: async () =>
        t.diagnostic(`resumed after (ms): ${JSON.stringify(await takeover.waitUntilResumed())}`),
    });
    t.diagnostic(`Salt's last request failed after ${lastFailureMs} ms`);
    await a.destroy();
    await takeover.assertNothingLost();
    await search.assertFinishes();
    // A write that fails during the failover may still have been stored, and repeating it would add a version.
    await site.retryCommand(`shown=$(colonnade pillar reveal password --root)
case $shown in *second*) ;; *) printf second | colonnade pillar replace password --root ;; esac`);
    await waitFor(
      'the copy of the audit log',
      async () => recordedIds.isSubsetOf(await readAuditIds(b)),
      LONG_WAIT,
    );
    const lostHostMessage = `The host ${a.address} does not answer`;
    const isReported = async () =>
      (await operator.attempt('colonnade health')).stdout.includes(lostHostMessage);
    await waitFor('health to name the host', isReported, LONG_WAIT);
    const skipped = new RegExp(`${a.address} was skipped`, 'u');
    assert.match(await operator.run('colonnade deploy master salt-east 2>&1'), skipped);
    await operator.run(`colonnade backup create without-a
[ ! -e without-a/audit-sink.tar.gz ]; tar -xzf without-a/hook-runner.tar.gz ./ran`);

    await a.boot();
    await c.sh('chmod 644 /etc/colonnade/crypto-kms/kms-root-key');
    const { code, stdout } = await operator.attempt('colonnade doctor');
    assert.equal(code, 8);
    assert.match(stdout, new RegExp(`FAULT mongodb on ${a.address}`, 'u'));
    assert.match(stdout, /FAULT rights on .*kms-root-key/u);

    const applyOutput = await operator.run('colonnade deploy apply 2>&1');
    assert.doesNotMatch(applyOutput, /restarted|warning: this folder/u);
    await site.retryCommand('colonnade doctor');
    assert.equal(await findLeader([a, b]), b);
    assert.deepEqual((await readRuns()).at(-1), firstRun);
    await search.assertStillFound();
    await waitFor('health to see the host again', async () => !(await isReported()), LONG_WAIT);
  });

  test('its servers cannot be removed by accident', async () => {
    await site.writeSiteConfig({ hosts: [b.address] });
    await operator.assertRefused('colonnade deploy apply', /to change that, restore a backup/u);
  });

  test('changing instances adds a merger and moves crypto-kms without restarting anything else', async () => {
    await site.writeSiteConfig(buildScaledConfig());
    const applyOutput = await operator.run('colonnade deploy apply 2>&1');
    assert.deepEqual(
      applyOutput.match(/^\S+: (?:started|restarted|reloaded|stopped) .*/gmu)?.sort(),
      [
        `${a.address}: started pillar-merger-2`,
        `${b.address}: started crypto-kms`,
        `${c.address}: stopped crypto-kms`,
      ].sort(),
    );
    assert.equal(
      await c.sh("find /etc /var/lib/colonnade -name '*crypto-kms*' ! -path '/etc/sysusers.d/*'"),
      '',
    );
    await site.waitForSaltPassword('second');
  });

  soakTest('an upgrade replaces every service while the API keeps responding', async () => {
    await site.writeSiteConfig({ ...buildScaledConfig(), release: 'second.tar.gz' });
    const [ca, token] = await Promise.all(
      ['ca.crt', 'admin-token'].map((name) => readFile(operator.resolvePath(`secrets/${name}`), 'utf8')),
    );
    assert.match(await operator.run('colonnade deploy apply --dry-run'), /pillar-api +restart/u);
    const upgrade = operator.run('colonnade deploy apply 2>&1');
    const statuses: number[] = [];
    while (!(await Promise.race([upgrade, sleep(500)]))) {
      const request = https.get(`https://${b.address}:8443/masters`, {
        ca,
        headers: { authorization: `Bearer ${token?.trim()}` },
      });
      statuses.push((await once(request, 'response'))[0].resume().statusCode);
    }
    // A request that reaches a stopping process is told to retry.
    assert.match(`${statuses.join(' ')} `, /^((503 )?200 )+$/u);
    assert.doesNotMatch(await upgrade, /restarted (nats|mongodb|redis)/u);
    const servicesOnAllHosts = ['pillar-api', 'pillar-merger'];
    const servicesOnTwoHosts = ['audit-sink', 'crypto-kms', 'hook-runner'];
    for (const [host, extraServices] of [
      [a, [...servicesOnTwoHosts, 'pillar-merger']],
      [b, servicesOnTwoHosts],
      [c, []],
    ] as const) {
      await assertRunsSecondRelease(host, [...servicesOnAllHosts, ...extraServices]);
    }
  });

  test('a backup can be verified, and does not replace data by accident', async () => {
    backedUp = await site.readContents(a, await findLeader([a, b]));
    await runExample('backup create /mnt/backups/monday');
    await runExample('backup verify /mnt/backups/monday');
    assert.match(await runExample('backup drill /mnt/backups/monday'), /^decrypted +3$.*^sign_in +works/msu);
    await operator.run('colonnade pillar create later --root --value 1');
    await operator.assertRefused('colonnade backup restore backups/monday', /has data already/u);
  });

  test('a host of the cluster takes the scheduled backup, and sends it', async () => {
    await using away = await tempDir('backups');
    await operator.run(`age-keygen -o ${away.path}/key
echo "backup: {to: [$(age-keygen -y ${away.path}/key)], send: 'cp \\$BACKUP /run/sent.tar.age'}" >>colonnade.yaml
colonnade deploy apply --recovery-key ${away.path}/key`);
    await runBackupJob(a);
    await writeFile(`${away.path}/sent.tar.age`, await a.sh('base64 /run/sent.tar.age'), 'base64');
    const names = await operator.run(`age -d -i ${away.path}/key ${away.path}/sent.tar.age | tar -tf -`);
    for (const name of ['backup.json', 'estate.db', 'audit-sink.tar.gz', 'operator-folder.tar.age'])
      assert.ok(names.includes(`${name}\n`), name);
    await operator.assertRefused('colonnade backup run backups', /along with the root key/u);
  });

  test('the backup can be restored with the root key onto one empty host, with SQLite and different ports', async () => {
    await Promise.all([a.destroy(), b.destroy().then(b.boot), c.destroy()]);
    await site.writeSiteConfig(buildSingleHostConfig());
    await operator.run('mv secrets lost; mkdir secrets; cp lost/root-key lost/last-proven-backup secrets');
    await operator.run('mv hooks.d lost');
    const output = await runExample('backup restore /mnt/backups/monday', '2>&1');
    assert.match(
      output,
      /The master salt-east gets no pillars yet\. Run "colonnade deploy master salt-east"/u,
    );
    await operator.run('diff -r lost/hooks.d hooks.d');
    await site.assertRestored(b, backedUp, 'second');
    assert.match(await readAuditLog(b), /"resource":"tokens".*"subresource":"bootstrap"/u);
  });

  test('a restore over a running host sets its data aside, and hooks and auditing continue', async () => {
    const output = await runExample('backup restore /mnt/backups/monday --replace', '--yes --verify 2>&1');
    assert.match(output, /old value back.*stopping everything/su);
    assert.doesNotMatch(output, /salt-east gets no pillars yet/u);
    await operator.run('colonnade deploy master salt-east');
    await b.sh('ls /var/lib/colonnade/replaced-*/pillar-api/estate.db');
    await site.assertWorksAfterRestore([b], backedUp);
  });

  test('its keys and data cannot be replaced by accident', async () => {
    await operator.assertRefused(
      'mkdir other; cp colonnade.yaml other; colonnade deploy apply --file other/colonnade.yaml',
      /is already installed, but .*root-key is missing/u,
    );
    const applyOther = 'colonnade deploy apply --file other/colonnade.yaml';
    await operator.assertRefused(
      `mkdir other/secrets; cp secrets/root-key other/secrets; ${applyOther}`,
      /missing in .*: admin-token, .*ca\.crt, /u,
    );
    assert.equal(await operator.run('ls other/secrets'), 'root-key\n');
    await operator.assertRefused(
      `cp -r secrets other; echo other >other/secrets/redis-merger; ${applyOther}`,
      /replace redis-merger on the hosts.*add --yes/u,
    );
    await operator.assertRefused(
      `openssl rand -base64 32 >other/secrets/root-key; ${applyOther}`,
      /installed with another root key/u,
    );
    await operator.run('rm -r other/secrets');
    await site.writeSiteConfig({ ...buildSingleHostConfig(), streams: { audit_mib: 100 } });
    await operator.assertRefused('colonnade deploy provision', /removes something.*--shrink/u);
    await site.writeSiteConfig(buildSingleHostConfig());
    await operator.assertRefused('mv secrets/masters kept; colonnade deploy apply', /would be locked out/u);
    await operator.run('mv kept secrets/masters');
  });

  test('a backup needs its root key and its checksums, but no row counts', async () => {
    const restoreOther = 'colonnade backup restore backups/monday --file other/colonnade.yaml';
    await operator.assertRefused(restoreOther, /root-key is missing/u);
    await operator.assertRefused(
      `mkdir -p other/secrets; openssl rand -base64 32 >other/secrets/root-key; ${restoreOther}`,
      /not the root key of this backup/u,
    );
    await operator.assertRefused(
      'cp -r backups/monday bad; echo >>bad/estate.db; colonnade backup restore bad --replace --yes',
      /damaged.*estate\.db/u,
    );
    // Earlier releases did not write row counts.
    await operator.run('cp -r backups/monday plain; rm plain/estate-rows.json');
    await recomputeBackupChecksums(operator, 'plain');
    assert.match(await operator.run('colonnade backup drill plain'), /^decrypted +3$/mu);
  });

  test('an upgrade replaces every service on a single host', async () => {
    await site.writeSiteConfig({ ...buildSingleHostConfig(), release: 'second.tar.gz' });
    assert.doesNotMatch(await operator.run('colonnade deploy apply 2>&1'), /restarted (nats|redis)/u);
    await assertRunsSecondRelease(b, [
      'audit-sink',
      'crypto-kms',
      'hook-runner',
      'pillar-api',
      'pillar-merger',
    ]);
    await site.waitForSaltPassword('second');
  });

  test("a master's Redis password can be revoked, and an outdated folder does not bring it back", async () => {
    const folder = 'secrets/masters/salt-east';
    const deployMaster = 'colonnade deploy master salt-east 2>&1';
    const countPasswords = async () =>
      (await b.sh('grep master-salt-east /etc/colonnade/redis/users.acl')).match(/#/gu)?.length;
    await operator.run(`cp -r ${folder} outdated; rm ${folder}/redis-password`);
    assert.match(await operator.run(deployMaster), /earlier Redis password of salt-east still works/u);
    await operator.run(deployMaster);
    assert.equal(await countPasswords(), 2);
    assert.match(
      await operator.run('colonnade deploy apply --yes --renew masters/salt-east/redis-password 2>&1'),
      /salt-east gets no pillars until/u,
    );
    assert.equal(await countPasswords(), 1);
    await operator.assertRefused(
      `mv ${folder} current; mv outdated ${folder}; ${deployMaster}`,
      /nothing was changed: the passwords in Redis differ from masters\/salt-east\/users\.acl/u,
    );
    await operator.run(`rm -r ${folder}; mv current ${folder}; ${deployMaster}`);
    await site.waitForSaltPassword('second');
  });

  soakTest(
    'a lost secrets folder is rebuilt from the host, and the master keeps working with its existing files',
    async () => {
      await operator.run('rm -r lost; mv secrets lost; mv hooks.d lost');
      await operator.assertRefused(
        'colonnade deploy recover',
        /no host holds .*operator\.nk.*ca\.key.*add --yes/su,
      );
      await operator.run('colonnade deploy recover --yes');
      await operator.run('cmp lost/root-key secrets/root-key; colonnade pillar reveal password --root');
      await operator.run('diff -r lost/hooks.d hooks.d; cp -r lost/masters secrets');
      await b.sh('test -x /var/lib/colonnade/hook-runner/hooks.d/pillar-changed/10-note');
      await site.waitForSaltPassword('second');
      await site.retryCommand('colonnade status');
    },
  );

  test('the remaining --help examples work', async () => {
    // assertRestored has already run this example.
    untriedExamples.delete('doctor');
    // The soak run covers this example.
    untriedExamples.delete('deploy recover --yes');
    // retired-token.long.test.ts covers this example.
    untriedExamples.delete('deploy login --recovery-key recovery.txt');
    // packages/deploy/test/backup-cycle.long.test.ts covers these examples.
    untriedExamples.delete('backup run');
    untriedExamples.delete('backup run /mnt/backups');
    // trial.long.test.ts covers this example.
    untriedExamples.delete('backup create trial-backup --data .colonnade/data');
    // folder-copy.long.test.ts and handover.soak.test.ts cover the examples that need a scheduled backup.
    for (const command of ['backup drill', 'backup restore', 'backup verify', 'deploy recover'])
      untriedExamples.delete(`${command} monday.tar.age --recovery-key recovery.txt`);
    untriedExamples.delete('deploy recover --recovery-key recovery.txt');
    // The timer in notify.soak.test.ts runs this example.
    untriedExamples.delete('deploy notify');
    // uninstall.long.test.ts and trial-to-uninstall.soak.test.ts cover these examples.
    untriedExamples.delete('deploy uninstall');
    untriedExamples.delete('deploy uninstall --delete-data');
    for (const example of untriedExamples) await runExample(example);
  });
});

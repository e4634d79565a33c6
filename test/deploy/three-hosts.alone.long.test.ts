// The life of an installation, by the commands of docs/install.md and docs/backup.md. Each test goes on from the one before.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import https from 'node:https';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { skipWithoutNodes, skipWithoutSystemd } from '../support/kube-nodes/network.ts';
import { skipWithoutMongod } from '../support/mongo.ts';
import { type SpanCollector, startSpanCollector } from '../support/span-collector.ts';
import { waitFor } from '../support/wait-for.ts';
import { type Host, type Hosts, startHosts } from './hosts.ts';
import { checkout, compileInSalt, createOperator, type Operator, signAgain } from './operator.ts';
import { skipWithoutProxy } from './programs.ts';

const skip = skipWithoutNodes() || skipWithoutSystemd() || skipWithoutProxy() || (await skipWithoutMongod());
const PATIENTLY = { limitMs: 150_000, everyMs: 250 };
const AUDIT = '/var/lib/colonnade/audit-sink';
const HOOK_LOG = '/var/lib/colonnade/hook-runner/ran';
/** In this release, the process of each service is called "second SERVICE". The last copy of a file in an archive wins. */
const SECOND_RELEASE = `file=colonnade/packages/service-kit/src/run-service.ts
gzip -dc first.tar.gz >second.tar; tar -xpf second.tar $file
echo "process.title = 'second ' + process.argv[1].split('/').at(-3);" >>$file
tar -rf second.tar $file; gzip -1 second.tar`;

describe('an installation on three hosts', { skip, timeout: 1_200_000 }, () => {
  const started = new AsyncDisposableStack();
  let hosts: Hosts;
  let [a, b, c] = [] as unknown as Hosts['all'];
  let operator: Operator;
  let collector: SpanCollector;
  let backedUp: { estate: string; audit: string; hooks: string };

  const describeAs = (more: object = {}) =>
    operator.describe({
      hosts: hosts.all.map(({ address }) => address),
      release: 'first.tar.gz',
      url: `https://${b.address}:8443`,
      ssh: hosts.ssh,
      settings: { 'pillar-merger': collector.env, 'crypto-kms': collector.env },
      ...more,
    });
  const untilSaltGets = (password: string) =>
    waitFor(
      'the secret in Salt',
      async () => {
        const pillar = await compileInSalt(operator, 'salt-east', 'web-1');
        assert.equal(pillar.password, password, JSON.stringify(pillar));
        return true;
      },
      PATIENTLY,
    );
  const untilRuns = (line: string) => waitFor(line, async () => `${await operator.run(line)}\n`, PATIENTLY);
  const auditOf = (host: Host) => host.sh(`cat ${AUDIT}/*.log`);
  const readEstate = () =>
    operator.run(
      'colonnade pillar list --json; colonnade history password --root --json; colonnade master list --json',
    );

  async function compareWithBackup(first: Host) {
    // A restored store has new ETags, so that no client writes over what it has not seen.
    const withoutEtags = (text: string) => text.replaceAll(/"etag":"[^,}]+/gu, '');
    assert.equal(withoutEtags(await readEstate()), withoutEtags(backedUp.estate));
    // One host has no Sentinels, so the configuration of Salt differs.
    await operator.run('colonnade deploy master salt-east');
    await untilSaltGets('second');
    const audit = new Set((await auditOf(first)).split('\n'));
    assert.deepEqual(
      backedUp.audit.split('\n').filter((line) => !audit.has(line)),
      [],
    );
    assert.equal(await first.sh(`cat ${HOOK_LOG}`), backedUp.hooks, 'no hook runs again');
    assert.match(await operator.run('colonnade hooks history --event pillar-changed --json'), /10-note/u);
    await untilRuns(`rm -rf log; mkdir log; ssh ${hosts.ssh.join(' ')} ${first.address} tar -c -C ${AUDIT} . | tar -x -C log
colonnade audit verify --log log/audit.log`);
    assert.match(await untilRuns('colonnade doctor'), /^ok +proven backup +the last one .* 0 days old/mu);
  }

  before(async () => {
    operator = started.use(await createOperator());
    const release = [`${checkout}/scripts/release.ts`, '--archive', operator.at('first.tar.gz')];
    const built = promisify(execFile)(process.execPath, release).then(() => operator.run(SECOND_RELEASE));
    built.catch(() => {});
    hosts = started.use(await startHosts());
    [a, b, c] = hosts.all;
    collector = started.use(await startSpanCollector(hosts.gateway));
    await built;
    await operator.run(`mkdir -p hooks.d/pillar-changed; cd hooks.d/pillar-changed
printf '#!/bin/sh\\necho ran >>${HOOK_LOG}\\n' >10-note; chmod +x 10-note`);
  });
  after(() => started.disposeAsync());

  test('one command installs it, and Salt gets a secret', async () => {
    await describeAs();
    await operator.run('colonnade deploy apply');
    await operator.run('colonnade deploy master salt-east');
    await operator.run('printf first | colonnade pillar create password --root --secret');
    await untilSaltGets('first');
    const report = await untilRuns('colonnade doctor');
    assert.match(report, /stream KMS_STATE +3 of 3 copies/u);
    assert.match(report, /^WARN +proven backup +none yet/mu);
    assert.equal(await a.sh('systemd-analyze verify /etc/systemd/system/colonnade-*.service 2>&1'), '');
    await a.sh(
      'systemd-analyze security --offline=true --threshold=20 /etc/systemd/system/colonnade-*.service',
    );
  });

  test('a compile of Salt is one trace, through crypto-kms to its audit record', async () => {
    await waitFor(
      'the trace of a merge',
      async () => {
        const merges = (await auditOf(a))
          .split('\n')
          .filter((line) => line.includes('/bridge/salt-east/web-1'));
        const spans = collector.spans.filter(({ traceId }) => merges.some((line) => line.includes(traceId)));
        return [...Map.groupBy(spans, ({ traceId }) => traceId).values()].some((trace) =>
          ['pillar-merger', 'crypto-kms'].every((service) =>
            trace.some(({ name }) => name.startsWith(service)),
          ),
        );
      },
      PATIENTLY,
    );
  });

  test('doctor names a wrong clock, a small disk, a master without a user, and what ends soon', async () => {
    await c.sh('mount -t tmpfs -o size=1m tmpfs /var/lib/colonnade/proxy');
    const { stdout } = await operator.attempt(`colonnade master create salt-west >/dev/null
echo 'const { now } = Date; Date.now = () => now() + 370 * 86400000' >next-year.cjs
export NODE_OPTIONS=--require=./next-year.cjs; colonnade doctor`);
    await c.sh('umount /var/lib/colonnade/proxy');
    await operator.run('colonnade master delete salt-west --yes');
    const faults = [
      'clock .*NTP',
      'disk .*proxy',
      'Redis users .*salt-west',
      'tokens .*salt-east',
      'certificates .*renew',
      'backup +none yet',
      'proven backup +none yet',
    ];
    for (const fault of faults) assert.match(stdout, new RegExp(`FAULT ${fault}`, 'u'));
  });

  test('nothing replaces its keys, its servers or its data by mistake', async () => {
    await operator.refused(
      'mkdir other; cp colonnade.yaml first.tar.gz other; colonnade deploy apply --file other/colonnade.yaml',
      /installed with another root key/u,
    );
    await describeAs({ hosts: [b.address] });
    await operator.refused('colonnade deploy apply', /to change that, restore a backup/u);
    await describeAs({ streams: { audit_mib: 100 } });
    await operator.refused('colonnade deploy provision', /removes something.*--shrink/u);
    await describeAs();
    await operator.refused('mv secrets/masters kept; colonnade deploy apply', /would be locked out/u);
    await operator.run('mv kept secrets/masters');
  });

  test('the first host is lost with its disk: the others go on, and an empty host takes its place', async () => {
    const idsOf = async (host: Host) => new Set((await auditOf(host)).match(/"auditID":"[^"]+"/gu));
    const recorded = await idsOf(a);
    assert.ok(recorded.size > 0);
    const readRuns = async () =>
      JSON.parse(await untilRuns('colonnade hooks history --event pillar-changed --json')).items;
    const [firstRun] = await readRuns();
    assert.ok(firstRun);
    await a.destroy();
    await untilSaltGets('first');
    await untilRuns('printf second | colonnade pillar replace password --root');
    await waitFor('the copy of the audit log', async () => recorded.isSubsetOf(await idsOf(b)), PATIENTLY);

    await a.boot();
    await c.sh('chmod 644 /etc/colonnade/crypto-kms/kms-root-key');
    const { code, stdout } = await operator.attempt('colonnade doctor');
    assert.equal(code, 8);
    assert.match(stdout, new RegExp(`FAULT mongodb on ${a.address}`, 'u'));
    assert.match(stdout, /FAULT rights on .*kms-root-key/u);

    const applied = await operator.run('colonnade deploy apply 2>&1');
    assert.doesNotMatch(applied, /restarted/u);
    await untilRuns('colonnade doctor');
    await waitFor('the hook of the change that waited', () => a.sh(`cat ${HOOK_LOG}`), PATIENTLY);
    assert.deepEqual((await readRuns()).at(-1), firstRun);
  });

  test('an upgrade replaces every service, and the API answers meanwhile', async () => {
    await describeAs({ release: 'second.tar.gz' });
    const [ca, token] = await Promise.all(
      ['ca.crt', 'admin-token'].map((name) => readFile(operator.at(`secrets/${name}`), 'utf8')),
    );
    const upgrade = operator.run('colonnade deploy apply 2>&1');
    const statuses: number[] = [];
    while (!(await Promise.race([upgrade, sleep(500)]))) {
      const request = https.get(`https://${b.address}:8443/masters`, {
        ca,
        headers: { authorization: `Bearer ${token?.trim()}` },
      });
      statuses.push((await once(request, 'response'))[0].resume().statusCode);
    }
    // A request that meets a stopping process is told to try again.
    assert.match(`${statuses.join(' ')} `, /^((503 )?200 )+$/u);
    assert.doesNotMatch(await upgrade, /restarted (nats|mongodb|redis)/u);
    const everywhere = ['crypto-kms', 'pillar-api', 'pillar-merger'];
    for (const [host, more] of [
      [a, ['audit-sink', 'hook-runner']],
      [b, ['audit-sink']],
      [c, []],
    ] as const) {
      const running = await host.sh("pgrep -af '^second |[s]rc/main.ts' | cut -d ' ' -f 2,3");
      assert.deepEqual(
        running.trim().split('\n').sort(),
        [...everywhere, ...more].map((name) => `second ${name}`).sort(),
      );
    }
  });

  test('a backup restores onto one empty host, with SQLite', async () => {
    backedUp = { estate: await readEstate(), audit: await auditOf(a), hooks: await a.sh(`cat ${HOOK_LOG}`) };
    await operator.run('colonnade backup create three; colonnade backup verify three');
    // As a backup without counts of rows is.
    await operator.run('cp -r three plain; rm plain/estate-rows.json');
    await signAgain(operator, 'plain');
    assert.match(await operator.run('colonnade backup drill plain'), /^decrypted +3$/mu);
    await operator.run('colonnade pillar create later --root --value 1');
    await operator.refused('colonnade backup restore three', /has data already/u);
    const elsewhere = 'colonnade backup restore three --file other/colonnade.yaml';
    await operator.refused(elsewhere, /root-key is missing/u);
    await operator.refused(
      `mkdir -p other/secrets; openssl rand -base64 32 >other/secrets/root-key; ${elsewhere}`,
      /not the root key of this backup/u,
    );
    await operator.refused(
      'cp -r three bad; echo >>bad/estate.db; colonnade backup restore bad --replace --yes',
      /damaged.*estate\.db/u,
    );

    await Promise.all(hosts.all.map((host) => host.destroy().then(host.boot)));
    await describeAs({ hosts: [b.address] });
    await operator.run('colonnade backup restore three');
    await compareWithBackup(b);
  });

  test('a backup of that host restores onto three, and its data is kept aside', async () => {
    await operator.run('colonnade backup create one');
    await describeAs();
    await operator.run('colonnade backup restore one --replace --yes --verify');
    await compareWithBackup(a);
    await b.sh('ls /var/lib/colonnade/replaced-*/pillar-api/estate.db');
    await operator.run('colonnade pillar create afterwards --root --value 1');
    await waitFor(
      'its hook',
      async () => (await a.sh(`cat ${HOOK_LOG}`)) === `${backedUp.hooks}ran\n`,
      PATIENTLY,
    );
    for (const host of [a, b])
      await waitFor('its audit record', async () => (await auditOf(host)).includes('afterwards'), PATIENTLY);
  });
});

// Follows an installation in Kubernetes through the commands in docs/operate/backup.md. Each test builds on the
// previous one.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import * as contracts from '@colonnade/contracts';
import { shellQuote } from '@colonnade/contracts/shell-quote';
import { waitFor } from '@colonnade/test-support/wait-for';
import { CREATE_WEB_SECRET, GENEROUS_BUDGET } from '../../salt/installer/estate.ts';
import { createMasterRoot } from '../../salt/installer/master-root.ts';
import { recomputeBackupChecksums } from '../operator.ts';
import { type Cluster, skipWithoutCluster, startCluster } from './cluster.ts';
import { runDoctor, runDoctorCronJob } from './doctor.ts';
import { ROLLOUT_WAIT } from './rollout.ts';
import { type KubeSite, openKubeSite } from './site.ts';

const skip = await skipWithoutCluster();
const SMALL = { size: 'small', exchange: true };
const IN_NINE_DAYS = '--import=data:text/javascript,Date.now=(now=>()=>now()+9*864e5)(Date.now)';
const COUNT_HOOK_RUNS = 'kubectl exec hook-runner-0 -- grep -c ran /var/lib/colonnade/hook-runner/ran';
const TRACES_OF_SERVICES = [
  { kind: 'Secret', metadata: { name: 'pillar-api' } },
  {
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'state-crypto-kms-0' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  },
];

describe('an installation in Kubernetes', { skip, timeout: 1_800_000 }, () => {
  const resources = new AsyncDisposableStack();
  let cluster: Cluster;
  let site: KubeSite;
  let key: string;
  let lastSeq = 0;

  const readReplicaCounts = () =>
    site.run(
      "kubectl -n pillars get deploy/pillar-api sts/audit-sink sts/hook-runner -o 'jsonpath={..spec.replicas}'",
    );
  async function post(token: string, route: string, body: object = {}) {
    const headers = { authorization: `Bearer ${token.trim()}`, 'content-type': 'application/json' };
    const request = JSON.stringify({ method: 'POST', headers, body: JSON.stringify(body) });
    const script = `const answer = await fetch('${site.url}${route}', ${request});
process.stdout.write(await answer.text());
process.exitCode = answer.ok ? 0 : 1;`;
    const text = await site.run(`"${process.execPath}" --input-type=module -e ${shellQuote(script)}`);
    return JSON.parse(text || '{}');
  }
  /** Receives and acknowledges the next event in the inbox. */
  async function receive(): Promise<string> {
    const [token, item] = await waitFor(
      'an event',
      async () => {
        const { token } = await post(key, '/identity/token');
        const { items } = await post(token, '/events/next', { limit: 1, wait_s: 1 });
        return items[0] && [token, items[0]];
      },
      ROLLOUT_WAIT,
    );
    await post(token, '/events/ack', { receipts: [item.receipt] });
    // A new inbox would number its events from the start.
    const seq = Number(item.receipt.split('.')[1]);
    assert.ok(seq > lastSeq, `event ${seq} came after event ${lastSeq}`);
    lastSeq = seq;
    return String(/first|second|third/u.exec(JSON.stringify(item.event)));
  }

  before(async () => {
    cluster = resources.use(await startCluster());
    site = resources.use(await openKubeSite(cluster, 'pillars'));
    const bridge = { address: 'bridge.example', allow: [site.range] };
    await site.writeSiteConfig({ ...SMALL, outside: { bridge } });
    await site.run(`mkdir -p hooks.d/pillar-changed
printf '#!/bin/sh\\necho ran >>/var/lib/colonnade/hook-runner/ran\\n' >hooks.d/pillar-changed/10-note
chmod +x hooks.d/pillar-changed/10-note; colonnade deploy files out; kubectl apply -k out`);
  });
  after(() => resources.disposeAsync());

  test('the kustomization starts, and a subscriber gets an event', async () => {
    await site.waitUntilReady();
    await site.login();
    await site.run('colonnade service create billing');
    // An installation's age comes from its streams, which cannot be listed while an inbox is being created.
    const doctor = waitFor(
      'a report with the streams',
      async () => {
        const report = await runDoctorCronJob(site, IN_NINE_DAYS);
        assert.doesNotMatch(report, /^FAULT streams /mu);
        return report;
      },
      ROLLOUT_WAIT,
    );
    await site.retryCommand("colonnade subscription set billing 'pillar.*'");
    await site.run(`colonnade service enrol billing --save billing
printf s3cret | colonnade pillar create first --root --secret; colonnade pillar create second --root --value 2`);
    const token = await readFile(site.resolvePath('billing/token'), 'utf8');
    ({ key } = await post(token, '/identity/enrol', { secret: 'a'.repeat(64) }));
    assert.equal(await receive(), 'first');
    await site.retryCommand(`colonnade subscription get billing --json | grep '"waiting":1[,}]'`);
    await site.retryCommand(`${COUNT_HOOK_RUNS} | grep 2`);
    assert.match(await doctor, /^FAULT backup +none yet.*\nFAULT proven backup +none yet/mu);
  });

  test("a client's namespace reaches pillar-api, but not NATS or MongoDB", async () => {
    const connect = (service: string, port: number) =>
      `kubectl -n pillars-ingress exec ingress -- timeout 5 bash -c ': </dev/tcp/${service}.pillars.svc/${port}'`;
    await site.retryCommand(connect('pillar-api', 8080));
    await site.assertRefused(connect('nats', 4222), /exit code 124/u);
    await site.assertRefused(connect('mongodb', 27017), /exit code 124/u);
  });

  test('a backup contains every stream, and scales nothing', async () => {
    await site.assertRefused(
      'mkdir other; cp -r colonnade.yaml secrets other; openssl rand -base64 32 >other/secrets/root-key; colonnade backup create no --file other/colonnade.yaml',
      /another root key.*current-context/u,
    );
    await site.run('colonnade backup create monday; colonnade backup verify monday');
    const { streams, created_at } = JSON.parse(
      await readFile(site.resolvePath('monday/backup.json'), 'utf8'),
    );
    const streamNames = Object.entries(contracts).flatMap(([name, value]) =>
      name.endsWith('_STREAM') ? [String(value)] : [],
    );
    assert.deepEqual(streams.toSorted(), [...streamNames, 'INBOX_billing'].toSorted());
    assert.equal(await readReplicaCounts(), '1 1 1');
    const lastBackupCommand =
      "kubectl -n pillars get secret operator -o 'jsonpath={.data.last-backup}' | base64 -d";
    assert.equal(await site.run(lastBackupCommand), created_at);
    assert.equal(await site.run('kubectl -n pillars get pods -l colonnade/backup -o name'), '');
    await site.run('colonnade pillar create later --root --value 1');
  });

  test('a test restore reports damage that checksums miss, and records only an intact backup', async () => {
    const sql = (text: string) =>
      `"${process.execPath}" -e "new (require('node:sqlite').DatabaseSync)('estate.db').exec(process.argv[1])" "${text}"`;
    const corruptions = [
      ['truncate -s 8192 estate.db', /the estate: the estate file is corrupt/u],
      [sql("DELETE FROM pillars WHERE name = 'second'"), /pillars has 1 row, and the backup recorded 2/u],
      [sql("UPDATE pillars SET name = 'moved' WHERE is_secret"), /1 cannot be decrypted: moved /u],
      [`sed -i 's/"messages":/&9/' EVENTS.json`, /restored EVENTS has \d+ messages/u],
      [
        'mkdir log; tar -xzf audit-sink.tar.gz -C log; sed -i s/first/frost/ log/audit.log; tar -czf audit-sink.tar.gz -C log .; rm -r log',
        /audit-sink\.tar\.gz: \w+ in audit\.log, line \d/u,
      ],
      ['tar -czf audit-sink.tar.gz -T /dev/null', /audit-sink\.tar\.gz: anchor_missing/u],
      ['truncate -s -20 hook-runner.tar.gz', /hook-runner\.tar\.gz: tar/u],
    ] as const;
    await Promise.all(
      corruptions.map(async ([corruptCommand, message], index) => {
        await site.run(`cp -r monday bad${index}; cd bad${index}; ${corruptCommand}`);
        await recomputeBackupChecksums(site, `bad${index}`);
        await site.assertRefused(`colonnade backup drill bad${index}`, message);
      }),
    );
    await site.assertRefused('colonnade backup restore bad1 --verify', /failed the check of the estate/u);
    await site.assertRefused(
      'colonnade backup drill monday --file other/colonnade.yaml',
      /not the root key/u,
    );
    const lastProvenBackupCommand =
      "kubectl -n pillars get secret operator -o 'jsonpath={.data.last-proven-backup}' | base64 -d";
    assert.equal(await site.run(lastProvenBackupCommand), '');
    const { created_at, decrypted } = JSON.parse(await site.run('colonnade backup drill monday --json'));
    assert.equal(decrypted, 2, 'the secret and its version');
    assert.equal(await site.run(lastProvenBackupCommand), created_at);
    await site.assertRefused('colonnade backup drill bad1', /failed the check of the estate/u);
    assert.equal(await site.run(lastProvenBackupCommand), '', 'the same backup, damaged since');
    await site.run('colonnade backup drill monday');
  });

  test('a master outside the cluster joins with an installer, and serves a new minion by its grains', async (t) => {
    await site.run(`${CREATE_WEB_SECRET}\ncolonnade deploy master north --installer join-north`);
    await site.apply();
    await using master = await createMasterRoot('3008', site.commandPrefix);
    await master.write('etc/salt/master.d/budget.conf', GENEROUS_BUDGET);
    const output = await master.install(site.resolvePath('join-north'));
    t.diagnostic(output);
    assert.match(output, /^Tested: pillar-api, Redis, sealed bridge.*^Joined\./msu);
    assert.partialDeepStrictEqual(await master.compilePillar('web-9', { roles: ['web'] }), {
      db_password: 'hunter2',
    });
    await t.test('health and doctor name it if it keeps asking after it was deleted', async () => {
      // Whether the minion is registered by now makes no difference.
      await site.run(
        'colonnade minion delete north web-9 --yes || true; colonnade master delete north --yes',
      );
      const isNamed = async () => {
        await master.compilePillar('web-9', {}).catch(() => {});
        assert.match((await site.attempt('colonnade health --json')).stdout, /master north keeps asking/u);
        assert.match(await runDoctor(site), /master north keeps asking/u);
        return true;
      };
      await waitFor('the problem', isNamed, { limitMs: 180_000 });
    });
  });

  test('a backup whose CLI is killed disturbs nothing, and can be repeated', async () => {
    await site.run(`(exec "${process.execPath}" colonnade.cjs backup create broken >broken.log 2>&1) & pid=$!
until grep -q 'copying the estate' broken.log; do kill -0 $pid || { cat broken.log; exit 1; }; sleep 0.1; done
kill -KILL $pid`);
    assert.equal(await readReplicaCounts(), '1 1 1');
    await site.assertRefused('colonnade backup verify broken', /not a complete backup/u);
    // The abandoned pod exits by itself, but the test need not wait for that.
    await site.assertRefused('colonnade backup create second', /another backup or restore is running/u);
    await site.run('kubectl -n pillars delete pod backup; colonnade backup create broken');
  });

  test('a restore into a new namespace brings back secrets, logs, hooks, and the inbox with its position', async () => {
    await site.assertRefused('colonnade backup restore monday --replace', /has volumes already/u);
    const drill = resources.use(await openKubeSite(cluster, 'drill'));
    await site.run(`cp -a monday secrets '${drill.resolvePath('')}'`);
    await site[Symbol.asyncDispose]();
    site = drill;
    await site.writeSiteConfig(SMALL);
    // Kill the first attempt once it has loaded the servers.
    await site.run(`(exec "${process.execPath}" colonnade.cjs backup restore monday --production >killed.log 2>&1) & pid=$!
until kubectl -n drill get pvc state-audit-sink-0; do kill -0 $pid || { cat killed.log; exit 1; }; sleep 0.5; done
kill -KILL $pid`);
    for (const trace of TRACES_OF_SERVICES) {
      await site.run(
        `echo '${JSON.stringify({ apiVersion: 'v1', ...trace })}' >trace.json; kubectl create -f trace.json`,
      );
      await site.assertRefused('colonnade backup restore monday', /its volumes may have new data/u);
      await site.run('kubectl delete -f trace.json');
    }
    await site.run('kubectl exec nats-0 -- sh -c "echo kept >/var/lib/colonnade/nats/written-since"');
    assert.match(
      await site.run('colonnade backup restore monday --production --verify 2>&1'),
      /moving the data of the interrupted restore/u,
    );
    await site.run(`grep kept ${await cluster.findVolumeDir('drill', 'state-nats-0')}/replaced-*/nats/written-since
ls ${await cluster.findVolumeDir('drill', 'state-mongodb-0')}/replaced-*/mongodb`);
    await site.login();
    assert.match(await site.run('colonnade pillar reveal first --root'), /s3cret/u);
    assert.doesNotMatch(await site.run('colonnade pillar list'), /later/u);
    await site.run('colonnade pillar create third --root --value 3');
    assert.deepEqual([await receive(), await receive()], ['second', 'third']);
    await site.retryCommand(`${COUNT_HOOK_RUNS} | grep -x 3`);
    const log = `${await cluster.findVolumeDir('drill', 'state-audit-sink-0')}/audit-sink/audit.log`;
    await site.retryCommand(`grep third ${log}`);
    // A restore rotates the log.
    await site.run(`zgrep -q first $(dirname ${log})/audit-*; colonnade audit verify --log ${log}`);
    const report = await runDoctor(site);
    assert.doesNotMatch(report, /FAULT (stream|certificates|tokens|mongodb)/u);
    assert.match(report, /^ok +backup +the last one is from/mu);
    assert.match(report, /^ok +proven backup +the last one is from/mu);
  });
});

// Follows an installation in Kubernetes through the commands in docs/operate/backup.md. Each test builds on the
// previous one.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import * as contracts from '@colonnade/contracts';
import { BEAT_FILE } from '../../packages/deploy/src/runtimes/kubernetes/pods.ts';
import { skipWithoutKube } from '../support/find-kube.ts';
import { buildImage, skipWithoutImage } from '../support/image.ts';
import { skipWithoutNodes } from '../support/kube-nodes/network.ts';
import { skipWithoutMongod } from '../support/mongo.ts';
import { waitFor } from '../support/wait-for.ts';
import { startCluster } from './cluster.ts';
import { createOperator, type Operator, signAgain } from './operator.ts';

const skip =
  skipWithoutImage() || skipWithoutNodes() || (await skipWithoutMongod()) || (await skipWithoutKube());
const PATIENTLY = { limitMs: 240_000, everyMs: 1500 };
/** These pods hold no data that goes into a backup. */
const IDLE = /^(redis|sentinel|pillar-merger|crypto-kms-[12])/u;
const IN_NINE_DAYS = '--import=data:text/javascript,Date.now=(now=>()=>now()+9*864e5)(Date.now)';
const HOOK_LOG = 'state-hook-runner-0/hook-runner/ran';

describe('an installation in Kubernetes', { skip, timeout: 1_800_000 }, () => {
  const started = new AsyncDisposableStack();
  let operator: Operator;
  let api: string;
  let key: string;

  const describeAs = (kubernetes: string) =>
    operator.describe({
      kubernetes,
      url: 'https://pillars.example',
      image: 'colonnade:test',
      exchange: true,
      streams: { audit_mib: 64, events_mib: 64, hook_history_mib: 16, shared_files_mib: 16 },
    });
  const until = (line: string) =>
    waitFor(
      line,
      async () => `${await operator.run(`${line} || { tail -n 2 pods/*/*.log | cut -c -300; false; }`)}\n`,
      PATIENTLY,
    );
  const replicas = () =>
    operator.run(
      "kubectl -n pillars get deploy/pillar-api sts/audit-sink sts/hook-runner -o 'jsonpath={..spec.replicas}'",
    );
  let looks = 0;
  async function runDoctor(namespace: string, nodeOptions = ''): Promise<string> {
    const job = `look${looks++}`;
    await operator.run(`kubectl -n ${namespace} create job ${job} --from=cronjob/doctor --dry-run=client -o json |
kubectl set env --local -f - -o json 'NODE_OPTIONS=${nodeOptions}' | kubectl -n ${namespace} create -f -`);
    const log = `pods/${namespace}/${job}-*.log`;
    return await until(`grep -q "checks failed" ${log} && cat ${log}`);
  }
  async function post(token: string, where: string, body: object = {}) {
    const headers = { authorization: `Bearer ${token.trim()}`, 'content-type': 'application/json' };
    const answer = await fetch(api + where, { method: 'POST', headers, body: JSON.stringify(body) });
    const text = await answer.text();
    assert.ok(answer.ok, text);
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
      PATIENTLY,
    );
    await post(token, '/events/ack', { receipts: [item.receipt] });
    return `${/(first|second|third)/u.exec(JSON.stringify(item.event))?.[1]} at ${item.receipt.split('.')[2]}`;
  }

  before(async () => {
    const image = started.use(await buildImage());
    operator = started.use(await createOperator());
    ({ api } = started.use(await startCluster(image, operator, ['pillars', 'drill'], IDLE)));
    await describeAs('pillars');
    await operator.run(`mkdir -p hooks.d/pillar-changed
printf '#!/bin/sh\\necho ran >>/var/lib/colonnade/hook-runner/ran\\n' >hooks.d/pillar-changed/10-note
chmod +x hooks.d/pillar-changed/10-note; colonnade deploy files out; kubectl apply -k out`);
  });
  after(() => started.disposeAsync());

  test('the kustomization starts, and a subscriber gets an event', async () => {
    await until('kubectl -n pillars wait --for=condition=Ready --timeout=5s pod/crypto-kms-0');
    // An attempt that fails during startup may still have been stored.
    await until('colonnade service create billing || colonnade service get billing');
    // An installation's age comes from its streams, which cannot be listed while an inbox is being created.
    const doctor = waitFor(
      'a report with the streams',
      async () => {
        const report = await runDoctor('pillars', IN_NINE_DAYS);
        assert.doesNotMatch(report, /^FAULT streams /mu);
        return report;
      },
      PATIENTLY,
    );
    await until("colonnade subscription set billing 'pillar.*'");
    await operator.run(`colonnade service enrol billing --save billing
printf s3cret | colonnade pillar create first --root --secret; colonnade pillar create second --root --value 2`);
    const token = await readFile(operator.at('billing/token'), 'utf8');
    ({ key } = await post(token, '/identity/enrol', { secret: 'a'.repeat(64) }));
    assert.equal(await receive(), 'first at 1');
    await until(`colonnade subscription get billing --json | grep '"waiting":1[,}]'`);
    await until(`grep -c ran pods/pillars/${HOOK_LOG} | grep 2`);
    assert.match(await doctor, /^FAULT backup +none yet.*\nFAULT proven backup +none yet/mu);
  });

  test('a backup contains every stream, and the services resume afterward', async () => {
    await operator.refused(
      'mkdir other; cp -r colonnade.yaml secrets other; openssl rand -base64 32 >other/secrets/root-key; colonnade backup create no --file other/colonnade.yaml',
      /another root key.*current-context/u,
    );
    await operator.run('colonnade backup create monday; colonnade backup verify monday');
    const { streams, created_at } = JSON.parse(await readFile(operator.at('monday/backup.json'), 'utf8'));
    const all = Object.entries(contracts).flatMap(([name, value]) =>
      name.endsWith('_STREAM') ? [String(value)] : [],
    );
    assert.deepEqual(streams.toSorted(), [...all, 'INBOX_billing'].toSorted());
    assert.equal(await replicas(), '1 2 1');
    const known = "kubectl -n pillars get secret operator -o 'jsonpath={.data.last-backup}' | base64 -d";
    assert.equal(await operator.run(known), created_at);
    assert.equal(await operator.run('kubectl -n pillars get pods -l colonnade/backup -o name'), '');
    await operator.run('colonnade pillar create later --root --value 1');
  });

  test('a test restore reports damage that checksums miss, and records only an intact backup', async () => {
    const sql = (text: string) =>
      `"${process.execPath}" -e "new (require('node:sqlite').DatabaseSync)('estate.db').exec(process.argv[1])" "${text}"`;
    const damages = [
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
      damages.map(async ([damage, message], index) => {
        await operator.run(`cp -r monday bad${index}; cd bad${index}; ${damage}`);
        await signAgain(operator, `bad${index}`);
        await operator.refused(`colonnade backup drill bad${index}`, message);
      }),
    );
    await operator.refused('colonnade backup restore bad1 --verify', /failed the check of the estate/u);
    await operator.refused('colonnade backup drill monday --file other/colonnade.yaml', /not the root key/u);
    const proven =
      "kubectl -n pillars get secret operator -o 'jsonpath={.data.last-proven-backup}' | base64 -d";
    assert.equal(await operator.run(proven), '');
    const { created_at, decrypted } = JSON.parse(await operator.run('colonnade backup drill monday --json'));
    assert.equal(decrypted, 2, 'the secret and its version');
    assert.equal(await operator.run(proven), created_at);
    await operator.refused('colonnade backup drill bad1', /failed the check of the estate/u);
    assert.equal(await operator.run(proven), '', 'the same backup, damaged since');
    await operator.run('colonnade backup drill monday');
  });

  test('the services restart on their own if the CLI is killed', async () => {
    await operator.run(
      `(exec "${process.execPath}" colonnade.cjs backup create broken >broken.log 2>&1) & echo $! >pid`,
    );
    await waitFor('the pause', async () => (await replicas()) === '0 0 0', { ...PATIENTLY, everyMs: 100 });
    await operator.run('kill -KILL $(cat pid)');
    await operator.refused('colonnade backup create second', /another backup or restore is running/u);
    await operator.run(`kubectl -n pillars exec -i backup -- touch -d -3min ${BEAT_FILE}`);
    await waitFor('the services', async () => (await replicas()) === '1 2 1', PATIENTLY);
    await operator.refused('colonnade backup verify broken', /not a complete backup/u);
  });

  test('a restore into a new namespace brings back secrets, logs, hooks, and the inbox with its position', async () => {
    await operator.refused('colonnade backup restore monday --replace', /has volumes already/u);
    await operator.run('kubectl -n pillars delete statefulsets,deployments,replicasets,jobs,pods --all');
    await describeAs('drill');
    await operator.run('rm -r hooks.d; colonnade backup restore monday --verify');
    assert.match(await operator.run('colonnade pillar reveal first --root'), /s3cret/u);
    assert.doesNotMatch(await operator.run('colonnade pillar list'), /later/u);
    await operator.run('colonnade pillar create third --root --value 3');
    assert.deepEqual([await receive(), await receive()], ['second at 2', 'third at 3']);
    await until(`grep -c ran pods/drill/${HOOK_LOG} | grep -x 3`);
    for (const pod of [0, 1]) {
      const log = `pods/drill/state-audit-sink-${pod}/audit-sink/audit.log`;
      await until(`grep third ${log}`);
      await operator.run(`grep first ${log}; colonnade audit verify --log ${log}`);
    }
    // The inbox is replicated in the background.
    const report = await waitFor(
      'three copies of the inbox',
      async () => {
        const text = await runDoctor('drill');
        assert.match(text, /^ok +stream INBOX_billing +3 of 3 copies/mu);
        // A replica of any stream can lag briefly.
        assert.doesNotMatch(text, /FAULT (stream|certificates|tokens|mongodb)/u);
        return text;
      },
      PATIENTLY,
    );
    assert.match(report, /^ok +backup +the last one is from/mu);
    assert.match(report, /^ok +proven backup +the last one is from/mu);
  });
});

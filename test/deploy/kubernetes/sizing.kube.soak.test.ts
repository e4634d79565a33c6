// Installs the small size under a quota, scales it with kubectl, and moves it to an outside MongoDB.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipWithoutGo } from '@colonnade/test-support/go';
import { SCRATCH_DIR, SERVER_PROGRAMS } from '../../../packages/deploy/src/parts.ts';
import { checkout } from '../operator.ts';
import { type Cluster, skipWithoutCluster, startCluster } from './cluster.ts';
import { runDoctor } from './doctor.ts';
import { startMetricsServer } from './metrics-server.ts';
import { runWithSaltTraffic, waitForPillar } from './salt.ts';
import { type KubeSite, openKubeSite, PASSWORD } from './site.ts';

const AUTOSCALED = ['deployment/pillar-api', 'deployment/pillar-merger', 'statefulset/crypto-kms'];
const SCALABLE = `${AUTOSCALED.join(' ')} statefulset/hook-runner`;
const KEYS_FILE = '/var/lib/colonnade/crypto-kms/stream-copy.json';

const buildSmallConfig = ({ range }: KubeSite) => ({
  size: 'small',
  outside: { bridge: { address: 'bridge.example', allow: [range] } },
  pods: { limits: { memory: '1Gi' }, user: 12_345, node_selector: { 'kubernetes.io/os': 'linux' } },
});

/** Returns the lines of the manual that match, adapted to a site. */
async function quoteManual({ namespace }: KubeSite, pattern: RegExp): Promise<string> {
  const matches = (await readFile(path.join(checkout, 'docs/operate/kubernetes.md'), 'utf8')).match(pattern);
  assert.ok(matches, `the manual lacks ${pattern}`);
  return matches.join('\n').replaceAll('-n colonnade', `-n ${namespace}`);
}

/** Runs commands while a `kubectl port-forward` is listening. */
const withForward = (forward: string, commands: string): string => `${forward} >forward.log 2>&1 &
trap "kill $!" EXIT
until grep -qs Forwarding forward.log; do kill -0 $!; sleep 0.2; done
rm forward.log
${commands}`;

const waitUntilLeader = (site: KubeSite, pod: string) =>
  site.retryCommand(`kubectl get --raw /api/v1/namespaces/${site.namespace}/pods/${pod}:8086/proxy/metrics |
grep '^colonnade_hook_runner_leads.* 1$'`);

/** Starts a replica set in another namespace, and runs mongosh commands in it. */
async function startOutsideMongodb(site: KubeSite, host: string, commands: readonly string[]): Promise<void> {
  const kubectl = `kubectl -n ${site.namespace}-ingress`;
  await site.run(`${kubectl} run db --image ${SERVER_PROGRAMS.mongodb.image} --port 27017 --command -- mongod --replSet rs0 --bind_ip_all --dbpath /tmp --oplogSize 64
${kubectl} expose pod db --cluster-ip None`);
  await site.retryCommand(`${kubectl} logs db | grep 'Waiting for connections'`);
  const script = `const { MongoClient } = require('${checkout}/packages/deploy/node_modules/mongodb');
const client = new MongoClient('mongodb://127.0.0.1/?directConnection=true');
const db = { getSiblingDB: (name) => ({ runCommand: (command) => client.db(name).command(command) }) };
const passwordPrompt = () => 'given';
(async () => {
  const admin = client.db('admin');
  if (!(await admin.command({ hello: 1 })).setName)
    await admin.command({ replSetInitiate: { _id: 'rs0', members: [{ _id: 0, host: '${host}' }] } });
  while (!(await admin.command({ hello: 1 })).isWritablePrimary) await require('timers/promises').setTimeout(200);
  ${commands.map((command) => `await ${command};`).join('\n')}
  await client.close();
})();`;
  await site.retryCommand(
    withForward(`${kubectl} port-forward db 27017`, `'${process.execPath}' <<'END'\n${script}\nEND`),
  );
}

describe('the small size', { skip: await skipWithoutCluster(), timeout: 1_800_000 }, () => {
  const resources = new AsyncDisposableStack();
  let cluster: Cluster;
  let site: KubeSite;
  before(async () => {
    cluster = resources.use(await startCluster());
    site = resources.use(await openKubeSite(cluster, 'small'));
  });
  after(() => resources.disposeAsync());

  test('serves a pillar without a crash, under a quota on limits', async (t) => {
    await site.writeSiteConfig({
      ...buildSmallConfig(site),
      tls_rotator: { source_namespaces: [site.namespace] },
    });
    await site.run('kubectl create quota limits --hard limits.memory=100Gi; colonnade deploy files out');
    const startMs = performance.now();
    const report = (milestone: string) =>
      t.diagnostic(`${milestone} after ${Math.round((performance.now() - startMs) / 1000)} s`);
    await site.run(`kubectl apply -k out\n${await quoteManual(site, /^kubectl -n colonnade wait .*/gmu)}`);
    report('ready');
    await site.login();
    await site.run(`printf ${PASSWORD} | colonnade pillar create password --root --secret
colonnade deploy master salt-east`);
    await site.apply();
    await waitForPillar(site);
    report('the first pillar');
    const restarts = 'custom-columns=:.metadata.name,:.status.containerStatuses[0].restartCount';
    assert.doesNotMatch(await site.run(`kubectl get pods -o '${restarts}'`), / [1-9]\d*$/mu);
  });

  test('recovers after its servers get new addresses', async () => {
    await site.run('kubectl delete pod mongodb-0 nats-0 redis-0');
    await site.waitUntilReady();
    await waitForPillar(site);
  });

  test('passes doctor', async () => {
    await site.retryCommand(`kubectl delete job look --ignore-not-found; kubectl create job look --from=cronjob/doctor
kubectl wait job/look --for=jsonpath={.status.conditions[0].status}=True --timeout=5m
kubectl logs job/look >&2; kubectl wait job/look --for=condition=Complete`);
    assert.match(await site.retryCommand('colonnade doctor'), /^ok +mongodb on mongodb-0\S+ +primary/mu);
    assert.doesNotMatch((await site.attempt('colonnade doctor')).stderr, /^warning: /mu);
  });

  test('without MongoDB, health points to doctor, which names it and leaves nothing behind', async () => {
    await site.run('kubectl scale statefulset/mongodb --replicas 0');
    try {
      await site.retryCommand(`colonnade health 2>&1 | grep 'no pillar-api is ready.*colonnade doctor'`);
      assert.match(await runDoctor(site), /^FAULT mongodb on mongodb-0\S+ .*describe pod mongodb-0/mu);
      await site.retryCommand('test -z "$(kubectl get jobs,pods --selector colonnade/doctor -o name)"');
    } finally {
      await site.run('kubectl scale statefulset/mongodb --replicas 1');
    }
    await site.waitUntilReady();
    await waitForPillar(site);
  });

  test('runs tls-rotator, which `tls plan` and `tls status` can reach', async () => {
    await site.run(`openssl req -x509 -newkey rsa:2048 -noenc -days 900 -subj /CN=ca -keyout ca.key -out ca.crt
openssl req -x509 -newkey rsa:2048 -noenc -days 300 -subj /CN=shop.example -CA ca.crt -CAkey ca.key -keyout tls.key -out tls.crt \
  -addext subjectAltName=DNS:shop.example -addext basicConstraints=CA:FALSE
kubectl create secret generic ingress-tls --type kubernetes.io/tls --from-file tls.crt --from-file tls.key --from-file ca.crt
kubectl apply -f - <<END
apiVersion: tls.dropapp.ru/v1alpha1
kind: IngressTLS
metadata: {name: common-tls}
spec:
  sourceSecretRef: {namespace: small, name: ingress-tls}
  namespaces: [small-ingress]
  createIfMissing: true
  paused: true
END`);
    const forward = await quoteManual(site, /^kubectl -n colonnade port-forward [^&]*/gmu);
    const variables = await quoteManual(site, /^export COLONNADE_NATS_.*/gmu);
    const tls = (args: string) =>
      site.retryCommand(withForward(forward, `${variables}\ncolonnade tls ${args}`));
    // A paused object's plan is blocked, which has its own exit code.
    assert.match(await tls('plan common-tls || [ $? = 8 ]'), /small-ingress/u);
    await site.run(`kubectl patch ingresstls common-tls --type merge -p '{"spec": {"paused": false}}'`);
    await site.retryCommand('kubectl -n small-ingress get secret ingress-tls');
    assert.match(await tls('status common-tls'), /^Ready +True/mu);
    await site.retryCommand('kubectl -n default get events | grep ingresstls/common-tls');
    await site.run('kubectl delete ingresstls common-tls');
  });

  test('scales up, and the extra crypto-kms keeps no keys on its volume', async () => {
    await site.run(`kubectl scale ${SCALABLE} --replicas=2`);
    await site.waitUntilReady();
    await waitForPillar(site);
    await site.run(`kubectl exec crypto-kms-1 -- test ! -e ${KEYS_FILE}`);
  });

  test('an extra audit-sink says why it does not run, and blocks no eviction', async () => {
    await site.run('kubectl scale statefulset/audit-sink --replicas=2');
    await site.retryCommand('kubectl describe pod audit-sink-1 | grep "a log has only one writer"');
    for (const pod of ['audit-sink-0', 'audit-sink-1']) await site.evict(pod, '?dryRun=All');
    await site.run('kubectl scale statefulset/audit-sink --replicas=1');
  });

  test('the added hook-runner takes over, and a backup saves its folder and keeps the counts', async () => {
    const pid = /"pid":(\d+)/u.exec(await site.run('kubectl logs hook-runner-0'))?.[1];
    await site.run(`kubectl exec hook-runner-0 -- sh -c 'kill -STOP ${pid}'`);
    await waitUntilLeader(site, 'hook-runner-1');
    await site.run(`kubectl exec hook-runner-0 -- sh -c 'kill -CONT ${pid}'`);
    assert.match(await site.run('colonnade backup create saved 2>&1'), /hook-runner-1\S+ copying/u);
    assert.equal(
      (await site.run(`kubectl get ${SCALABLE} -o 'jsonpath={..spec.replicas}'`)).trim(),
      '2 2 2 2',
    );
  });

  test('scales down, and even zero pods keep the keys', async () => {
    const readClaim = () => site.run('kubectl get pvc state-crypto-kms-0 -o jsonpath={.metadata.uid}');
    const claim = await readClaim();
    await site.run(`kubectl scale statefulset/crypto-kms --replicas=0
kubectl wait --for=delete pod/crypto-kms-0 --timeout=5m
kubectl scale ${SCALABLE} --replicas=1`);
    await site.waitUntilReady();
    assert.equal(await readClaim(), claim);
    await waitUntilLeader(site, 'hook-runner-0');
    await waitForPillar(site);
    await site.retryCommand('colonnade health');
  });

  test('autoscalers add a pod beside a busy one, and remove it afterward', {
    skip: skipWithoutGo(),
  }, async (t) => {
    await using _metrics = await startMetricsServer(cluster);
    const waitForReplicas = (workload: string, count: string) =>
      site.retryCommand(`kubectl get ${workload} -o jsonpath={.spec.replicas} | grep -x '${count}'`);
    await site.retryCommand('kubectl wait --for=condition=ScalingActive hpa --all');
    await runWithSaltTraffic(site, t, async () => {
      for (const workload of AUTOSCALED) {
        await waitForReplicas(workload, '1');
        const name = path.basename(workload);
        const pod = (await site.run(`kubectl get pods -l app.kubernetes.io/name=${name} -o name`)).trim();
        const flag = `${SCRATCH_DIR}/busy`;
        await site.run(
          `kubectl exec ${pod} -- sh -c ': >${flag}; while [ -e ${flag} ]; do :; done >/dev/null 2>&1 &'`,
        );
        await waitForReplicas(workload, '[23]');
        await site.run(`kubectl exec ${pod} -- rm ${flag}`);
        await site.waitUntilReady();
      }
      // By default, Kubernetes waits five minutes before it removes a pod.
      const fastScaleDownPatch = JSON.stringify({
        spec: { behavior: { scaleDown: { stabilizationWindowSeconds: 0 } } },
      });
      await site.run(`kubectl patch $(kubectl get hpa -o name) -p '${fastScaleDownPatch}'`);
      for (const workload of AUTOSCALED) await waitForReplicas(workload, '1');
    });
  });

  test('moves to an outside MongoDB through a restore, but not in place', async () => {
    const host = 'db.moved-ingress.svc.cluster.local';
    const mongodb = `mongodb://${host}/estate?replicaSet=rs0`;
    await site.writeSiteConfig({ ...buildSmallConfig(site), mongodb });
    assert.match((await site.attempt('colonnade deploy files out')).stderr, /into a new namespace/u);
    await site.run('kubectl delete deployments,statefulsets --all --wait=false');

    await using moved = await openKubeSite(cluster, 'moved');
    await moved.writeSiteConfig({ ...buildSmallConfig(moved), mongodb });
    await moved.run(`cp -a '${site.resolvePath('secrets')}' '${site.resolvePath('saved')}' .
rm secrets/mongodb-admin secrets/mongodb-pillar-*
kubectl create quota limits --hard limits.memory=100Gi`);
    const { stderr } = await moved.attempt('colonnade backup restore saved');
    await startOutsideMongodb(moved, host, stderr.match(/db\.getSiblingDB.*/gu) ?? assert.fail(stderr));
    await moved.run(`for user in admin pillar-api pillar-merger; do echo given >secrets/mongodb-$user; done
colonnade backup restore saved --production`);
    await waitForPillar(moved);
    assert.doesNotMatch(await moved.run('kubectl get pods'), /mongodb/u);
  });
});

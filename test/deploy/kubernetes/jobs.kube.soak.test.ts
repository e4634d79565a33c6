// An installation backs itself up, reports an outage, and is restored after losing its namespace and its operator's
// folder. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { createRecoveryKey } from '@colonnade/test-support/protectors';
import { type WaitOptions, waitFor } from '@colonnade/test-support/wait-for';
import { CHECKS_TO_CLEAR, CHECKS_TO_REPORT } from '../../../packages/deploy/src/notify/track.ts';
import { skipWithoutCluster, startCluster } from './cluster.ts';
import { requestPasswordInSalt } from './salt.ts';
import { type KubeSite, openKubeSite, PASSWORD } from './site.ts';

const skip = skipWithoutPrograms('rclone', 'age') || (await skipWithoutCluster());
const WAIT: WaitOptions = { limitMs: 420_000, everyMs: 1000 };

const DIAGNOSTICS_SCRIPT = `set +e; exec 2>&1
kubectl get pods,jobs,cronjobs,pvc
kubectl events --types Warning | tail -n 20
for pod in $(kubectl get pods -o name); do
  case $pod in */backup*|*/second-*) lines=40 ;; *) lines=6 ;; esac
  kubectl logs --prefix --all-containers --ignore-errors --tail $lines $pod | cut -c -400
done
kubectl -n vault get pods; kubectl -n vault logs --tail 10 vault`;

/** A WebDAV server in a namespace of its own, which receives the backups and the messages. */
const renderVault = (image: string): string => `apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: files}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: vault}
spec: {selector: {app: vault}, ports: [{port: 8080}]}
---
apiVersion: v1
kind: Pod
metadata: {name: vault, labels: {app: vault}}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {runAsUser: 0}
  volumes: [{name: files, persistentVolumeClaim: {claimName: files}}]
  containers:
    - name: rclone
      image: ${image}
      command: [rclone, serve, webdav, /files, --addr, ":8080"]
      volumeMounts: [{name: files, mountPath: /files}]`;

describe('an installation with backup and notify', { skip, timeout: 3_600_000 }, () => {
  const resources = new AsyncDisposableStack();
  let site: KubeSite;
  let vaultDir: string;

  const listInVault = (pattern: string) => globSync(path.join(vaultDir, pattern)).sort();
  const listBackups = () => listInVault('backups/colonnade-*.tar.age');
  const readMessages = () => listInVault('messages/*').map((file) => readFileSync(file, 'utf8'));
  const retry = (line: string) => waitFor(line, async () => ({ out: await site.run(line) }), WAIT);
  const formatSuspend = (job: string, suspend: boolean) =>
    `kubectl patch cronjob ${job} --patch '${JSON.stringify({ spec: { suspend } })}'`;

  function step(name: string, run: () => Promise<void>): void {
    test(name, () =>
      run().catch(async (cause) => {
        const { stdout } = await site.attempt(DIAGNOSTICS_SCRIPT);
        throw new Error(`${cause.message}\n${stdout}\nMessages:\n${readMessages().join('\n')}`, { cause });
      }),
    );
  }

  async function waitForSuccess(selector: string): Promise<void> {
    const { out } = await retry(
      `kubectl get pods -l ${selector} -o 'jsonpath={.items[*].status.phase}' | grep -E 'Succeeded|Failed'`,
    );
    assert.equal(out.trim(), 'Succeeded', selector);
  }

  async function runJob(cronJob: string, name = `check-${randomUUID()}`): Promise<void> {
    await site.run(`kubectl create job ${name} --from=cronjob/${cronJob}`);
    await waitForSuccess(`job-name=${name}`);
  }

  /** Runs the watcher's checks without the minute between them, and returns the new messages. */
  async function runChecks(count: number): Promise<string[]> {
    const { length } = readMessages();
    for (let check = 0; check < count; check += 1) await runJob('notify');
    return readMessages().slice(length);
  }

  /** Applies the committed files again and again, as a GitOps tool that heals itself would. */
  async function withSelfHealing(work: () => Promise<unknown>): Promise<void> {
    let isDone = false;
    async function heal(): Promise<void> {
      while (!isDone) await site.run('kubectl apply -k out/gitops; sleep 3');
    }
    const working = work().finally(() => {
      isDone = true;
    });
    for (const result of await Promise.allSettled([working, heal()]))
      if (result.status === 'rejected') throw result.reason;
  }

  before(async () => {
    const cluster = resources.use(await startCluster());
    site = resources.use(await openKubeSite(cluster, 'scheduled', undefined, ['rclone']));
    resources.defer(async () => void (await site.attempt('kubectl delete namespace vault --wait=false')));
    await site.run(`kubectl create namespace vault
kubectl -n vault wait --for=create --timeout=2m serviceaccount/default
kubectl -n vault create -f - <<'END'
${renderVault(site.image)}
END
kubectl -n vault wait --for=condition=Ready --timeout=3m pod/vault || { kubectl -n vault describe pod vault; exit 1; }`);
    vaultDir = await cluster.findVolumeDir('vault', 'files');
  });
  after(() => resources.disposeAsync());

  step('installs', async () => {
    await site.run(`mkdir -p files/backup files/notify
printf '[vault]\\ntype = webdav\\nurl = http://vault.vault.svc:8080\\n' | tee files/backup/rclone.conf >files/notify/rclone.conf`);
    await site.writeSiteConfig({
      size: 'small',
      outside: { bridge: { address: 'bridge.example', allow: [site.range] } },
      backup: {
        // The CronJob must exist by then. It is suspended for now, and makes up for this run when it resumes.
        at: new Date(Date.now() + 180_000).toISOString().slice(11, 16),
        to: [await createRecoveryKey(site.resolvePath('recovery.txt'))],
        send: 'rclone --config files/backup/rclone.conf copy "$BACKUP" vault:backups',
      },
      notify: 'rclone --config files/notify/rclone.conf rcat "vault:messages/$(date +%s%N)"',
    });
    // After a slow start, the watcher would take the outage below for a relapse, which needs more checks to clear.
    await site.run(`colonnade deploy files out --recovery-key recovery.txt
kubectl apply -k out; ${formatSuspend('backup', true)}; ${formatSuspend('notify', true)}`);
    await site.waitUntilReady();
    await site.login();
    await retry(`printf ${PASSWORD} | colonnade pillar create password --root --secret`);
    await site.run(formatSuspend('notify', false));
  });

  step(
    'the CronJob sends a proven backup while the manifests are reapplied, and a manual one works too',
    () =>
      withSelfHealing(async () => {
        await site.run(formatSuspend('backup', false));
        await waitForSuccess('app.kubernetes.io/component=backup-job');
        const [file, ...others] = listBackups();
        assert.deepEqual(others, []);
        const names = await site.run(`age -d -i recovery.txt '${file}' | tar -t`);
        for (const name of ['backup.json', 'estate.db', 'audit-sink.tar.gz', 'operator-folder.tar.age'])
          assert.ok(names.split('\n').includes(name), `${name} is not in ${names}`);
        await site.run('colonnade backup create manual; colonnade backup verify manual');
      }),
  );

  step("doctor passes on the operator's machine, and knows that the backup is proven", async () => {
    const { out } = await retry('colonnade doctor 2>doctor.log || { cat doctor.log; false; }');
    assert.match(out, /^ok +mongodb on mongodb-0/mu);
    assert.match(out, /^ok +proven backup +the last one is from/mu);
    assert.doesNotMatch(out, /advice:/u);
    const log = await site.run('cat doctor.log');
    assert.match(log, /^advice: .*Add "heartbeat"/mu);
    assert.doesNotMatch(log, /^advice: .*Add "(?:backup|send|notify)"|kubectl context/mu);
    await retry('[ -z "$(kubectl get jobs -l colonnade/doctor -o name)" ]');
  });

  step('a stopped NATS notifies once, and once more when it is back', async () => {
    await waitFor('the first message', () => readMessages()[0]?.includes('notifications are on'), WAIT);
    await site.run(formatSuspend('notify', true));
    await retry(`[ -z "$(kubectl get cronjob notify -o 'jsonpath={.status.active}')" ]`);
    // This clears what the watcher saw while the pods were starting.
    await runChecks(CHECKS_TO_CLEAR);
    const countProblems = async () =>
      JSON.parse((await site.attempt('colonnade health --json')).stdout).problems.length;
    const usualCount = await countProblems();
    await site.run('kubectl scale statefulset/nats --replicas=0');
    let reports: string[];
    try {
      await retry('[ -z "$(kubectl get pod nats-0 --ignore-not-found -o name)" ]');
      reports = await runChecks(CHECKS_TO_REPORT + 1);
    } finally {
      await site.run('kubectl scale statefulset/nats --replicas=1');
      await site.waitUntilReady();
    }
    assert.equal(reports.length, 1);
    assert.match(String(reports[0]), /^Now: .*NATS/mu);
    await waitFor('health as it was before', async () => (await countProblems()) <= usualCount, WAIT);
    const fixes = await runChecks(CHECKS_TO_CLEAR + 1);
    assert.equal(fixes.length, 1);
    assert.match(String(fixes[0]), /^Fixed: .*NATS/mu);
  });

  step('a master is added after the last apply, and a second backup runs', async () => {
    await retry('colonnade pillar reveal password --root');
    await site.run(`colonnade deploy master salt-east 2>master.log || { cat master.log; false; }
mkdir -p master/secrets/masters; cp -a secrets/masters/salt-east master/secrets/masters`);
    assert.doesNotMatch(await site.run('cat master.log'), /was not updated/u);
    await runJob('backup', 'second');
    assert.equal(listBackups().length, 2);
  });

  step(
    'one command restores the namespace and the folder, and the untouched master gets its secret',
    async () => {
      const file = listBackups().at(-1) ?? assert.fail('there is no backup');
      await site.run(`rm -rf colonnade.yaml secrets files out manual config
kubectl delete namespace ${site.namespace} --wait=false
kubectl delete pods --all --now --wait=false
kubectl delete namespace ${site.namespace} --ignore-not-found --timeout=5m`);
      const output = await site.run(`colonnade backup restore '${file}' --recovery-key recovery.txt 2>&1`);
      assert.doesNotMatch(output, /rehearsal|was not updated/u);
      const master = { ...site, resolvePath: (name: string) => site.resolvePath(`master/${name}`) };
      async function hasSecret(): Promise<boolean> {
        const { password, errors } = await requestPasswordInSalt(master);
        assert.equal(password, PASSWORD, String(errors));
        return true;
      }
      await waitFor('the secret in Salt', hasSecret, WAIT);
      await site.run(
        'grep webdav files/backup/rclone.conf; kubectl get cronjob/backup cronjob/notify secret/operator-folder',
      );
    },
  );
});

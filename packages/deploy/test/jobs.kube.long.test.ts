// The CronJobs `backup` and `notify`, with the real kubectl and kube-apiserver. Their pods run as local processes.
import assert from 'node:assert/strict';
import { existsSync, globSync, mkdirSync, mkdtempSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { runProgram } from '@colonnade/service-kit/subprocess';
import { getCliPath } from '@colonnade/test-support/bundles';
import { installFromConda } from '@colonnade/test-support/conda';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { type Kube, startKube } from '@colonnade/test-support/kube';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { createRecoveryKey } from '@colonnade/test-support/protectors';
import { findTestServer } from '@colonnade/test-support/servers';
import { soakTest } from '@colonnade/test-support/soak-test';
import { callOrThrow, writeKubeconfig } from '@colonnade/test-support/tls-rotator/harness';
import { parse, parseAllDocuments } from 'yaml';
import { deletePlainKeys, type Installation, openInstallation, writeDeploymentFiles } from '../src/index.ts';
import { loadRootKeys } from '../src/root-key/keys.ts';
import { buildJobSecretData } from '../src/runtimes/kubernetes/job-folders.ts';
import { CONTAINER_SECURITY_CONTEXT, POD_DEFAULTS } from '../src/runtimes/kubernetes/pods.ts';
import { writePrivateFile } from '../src/secrets.ts';
import { toYaml } from '../src/text.ts';

type Projection = {
  name?: string;
  secretName?: string;
  items?: { key: string; path: string; mode?: number }[];
};

const CONFIG = {
  kubernetes: 'pillars',
  url: 'https://pillars.example',
  image: 'colonnade:1',
  size: 'small',
  pods: { node_selector: { pool: 'a' }, storage_class: 'fast' },
};
const CORE = '/api/v1/namespaces/pillars';
/** The cluster's names have no addresses, as if every pod were gone. */
const CLI_WITHOUT_NAMES = `require('dns').lookup = (name, _, done) => setImmediate(done, new Error('no address for ' + name));
import(${JSON.stringify(getCliPath())});`;
const skip = (await skipWithoutKube()) || skipWithoutPrograms('age', 'openssl');

describe('the jobs in Kubernetes', { skip }, () => {
  let kube: Kube;
  let PATH: string;
  let adminConfig: string;
  let jobs: { backup: object; notify: object };
  let recovery: string[];
  const getPath = (name: string) => path.join(kube.dir, 'operator', name);
  const read = (name: string) => readFileSync(getPath(name), 'utf8');
  const call = async (method: string, route: string, body?: object) =>
    JSON.parse(JSON.stringify(await callOrThrow(kube.call, method, route, body as never)));
  const open = (file: string, overrides: object = {}): Installation =>
    openInstallation(file, {
      version: '1',
      signal: new AbortController().signal,
      print() {},
      createSecrets: false,
      ...overrides,
    });
  const readGitops = () =>
    globSync('out/gitops/*.*', { cwd: getPath('') })
      .sort()
      .map(read)
      .join('');

  async function sh(script: string): Promise<string> {
    const env = { PATH, HOME: kube.dir, KUBECONFIG: adminConfig };
    const { exitCode, stdout, stderr } = await runProgram('sh', ['-ec', script], { cwd: getPath(''), env });
    assert.equal(exitCode, 0, String(stderr));
    return String(stdout);
  }

  /** Returns what the command prints. */
  function writeFiles(keys: object, recoveryKey?: string): string {
    const messages: string[] = [];
    writePrivateFile(getPath('colonnade.yaml'), toYaml({ ...CONFIG, ...keys }));
    const print = (text: string) => messages.push(text);
    const site = open(getPath('colonnade.yaml'), { createSecrets: true, print, recoveryKey });
    writeDeploymentFiles(site, getPath('out'));
    deletePlainKeys(site);
    return messages.join('\n');
  }

  const apply = (names = 'secrets backup-job notify-job', options = '') =>
    sh(`kubectl -n pillars apply --validate=false ${options} ${names.replaceAll(/\S+/gu, '-f out/$&.yaml')}`);
  const fetchTemplate = async (job: string) =>
    (await call('GET', `/apis/batch/v1/namespaces/pillars/cronjobs/${job}`)).spec.jobTemplate.spec.template;

  /** Fills a folder with the volumes of a job's next pod, as a kubelet would. */
  async function createJobPod(job: string) {
    const { spec } = await fetchTemplate(job);
    const root = mkdtempSync(path.join(kube.dir, 'pod-'));
    for (const { name, mountPath } of spec.containers[0].volumeMounts) {
      const { secret, projected } = spec.volumes.find((volume: { name: string }) => volume.name === name);
      const sources: { secret?: Projection }[] = projected?.sources ?? [{ secret }];
      mkdirSync(root + mountPath, { recursive: true });
      for (const { name, secretName, items } of sources.flatMap((source) => source.secret ?? [])) {
        if (items === undefined) continue;
        const { data } = await call('GET', `${CORE}/secrets/${name ?? secretName}`);
        for (const item of items.filter(({ key }) => key in data))
          writePrivateFile(
            path.join(root, mountPath, item.path),
            Buffer.from(data[item.key], 'base64'),
            item.mode ?? 0o440,
          );
      }
    }
    const localize = (text: string) =>
      text.replaceAll(/\/(?:site|tools|backups|etc\/colonnade)\b/gu, `${root}$&`);
    const configFile = `${root}/site/colonnade.yaml`;
    if (existsSync(configFile))
      writePrivateFile(configFile, localize(readFileSync(configFile, 'utf8')), 0o440);
    writePrivateFile(`${root}/lib/colonnade.cjs`, CLI_WITHOUT_NAMES);
    const { status } = await call('POST', `${CORE}/serviceaccounts/${spec.serviceAccountName}/token`, {
      spec: {},
    });
    const KUBECONFIG = await writeKubeconfig(root, { ...kube, token: status.token });
    async function run({ command: [program = '', ...args], env = [] } = spec.containers[0], extraPath = '') {
      const variables = Object.fromEntries(
        env.map(({ name, value }: Record<string, string>) => [name, value]),
      );
      const { NODE_COMPILE_CACHE } = process.env;
      const { exitCode, stderr } = await runProgram(program, args.map(localize), {
        cwd: root,
        env: { ...variables, HOME: `${root}/tmp`, PATH: PATH + extraPath, KUBECONFIG, NODE_COMPILE_CACHE },
      });
      return { exitCode, log: String(stderr) };
    }
    return { root, spec, configFile, run };
  }

  async function isAllowed(account: string, request: string): Promise<boolean> {
    const [verb, type = '', name] = request.split(' ');
    const [resource, subresource] = type.split('/');
    const group = ['statefulsets', 'deployments'].includes(String(resource)) ? 'apps' : '';
    const resourceAttributes = JSON.parse(
      JSON.stringify({ namespace: 'pillars', verb, group, resource, subresource, name }),
    );
    const spec = { user: `system:serviceaccount:pillars:${account}`, resourceAttributes };
    return (await call('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', { spec })).status
      .allowed;
  }

  before(async () => {
    kube = await startKube();
    PATH = `${await installFromConda('kubectl')}:${path.dirname(process.execPath)}:/usr/bin:/bin`;
    adminConfig = await writeKubeconfig(kube.dir, { ...kube, token: 'admin-token' });
    writePrivateFile(getPath('files/backup/rclone.conf'), 'pass = storage-hunter2\n');
    writePrivateFile(
      getPath('files/notify/send.sh'),
      `#!/bin/sh\ncat >>${getPath('messages')} # chat-hunter2\n`,
    );
    recovery = [await createRecoveryKey(getPath('recovery'))];
    jobs = {
      backup: { at: 'Sun 04:30', to: recovery, send: './upload --key send-hunter2' },
      notify: { command: 'files/notify/send.sh command-hunter2' },
    };
  });
  after(() => kube?.[Symbol.asyncDispose]());

  test('the keys add only their jobs, and the files to commit have no credentials and do not drift', () => {
    const listObjects = () =>
      parse(read('out/gitops/kustomization.yaml')).resources.flatMap((name: string) =>
        parseAllDocuments(read(`out/gitops/${name}`)).map((document) => document.toJS()),
      );
    writeFiles({});
    const count = listObjects().length;
    assert.doesNotMatch(readGitops() + read('out/secrets.yaml'), /notify/u);
    const notify = { ...jobs.notify, heartbeat: 'https://beat.example/ping-hunter2' };
    writeFiles({ ...jobs, notify });
    assert.equal(listObjects().length, count + 6);
    const committed = readGitops();
    assert.doesNotMatch(committed, /hunter2/u);
    assert.match(
      read('out/gitops/review.txt'),
      /at: Sun 04:30.*send: hidden.*files\/notify\/send\.sh: hidden/su,
    );
    writeFiles({ ...jobs, notify });
    assert.equal(readGitops(), committed);
    for (const server of ['nats', 'mongodb', 'pillar-api', 'redis', 'crypto-kms'])
      assert.equal(/- notify$/mu.test(read(`out/${server}.yaml`)), !['redis', 'crypto-kms'].includes(server));
  });

  test('the API server accepts the jobs, and their pods under the "restricted" policy', async () => {
    writeFiles(jobs);
    await apply('namespace secrets backup-job notify-job', '--validate=strict');
    for (const job of ['backup', 'notify']) {
      const { spec } = await fetchTemplate(job);
      assert.equal(spec.nodeSelector.pool, 'a');
      await call('POST', `${CORE}/pods?dryRun=All`, { metadata: { name: job }, spec });
    }
    const { spec } = await call('GET', '/apis/batch/v1/namespaces/pillars/cronjobs/backup');
    const claim = await call('GET', `${CORE}/persistentvolumeclaims/backups`);
    assert.deepEqual([spec.schedule, spec.timeZone], ['30 4 * * 0', 'Etc/UTC']);
    assert.equal(claim.spec.storageClassName, 'fast');
    assert.deepEqual(
      {
        overlap: spec.concurrencyPolicy,
        admittedAs: spec.jobTemplate.spec.template.metadata.labels['app.kubernetes.io/name'],
        pruning: claim.metadata.annotations['kustomize.toolkit.fluxcd.io/prune'],
      },
      { overlap: 'Forbid', admittedAs: 'operator', pruning: 'disabled' },
    );
  });

  test('the jobs in another namespace know that they are a rehearsal', () => {
    const site = open(getPath('colonnade.yaml'));
    const listMarks = (kubernetes: string) =>
      Object.keys(buildJobSecretData({ ...site, config: { ...site.config, kubernetes } })).filter((key) =>
        key.endsWith('.production'),
      );
    assert.deepEqual(listMarks('pillars'), []);
    assert.deepEqual(listMarks('other'), ['backup.secrets..production', 'notify.secrets..production']);
  });

  test('each job has only the rights that it needs', async () => {
    const allowed = {
      'backup-job': [
        'get pods audit-sink-0',
        'create pods/exec audit-sink-0',
        'get pods/exec hook-runner-3',
        'get statefulsets hook-runner',
      ],
      'notify-job': ['get configmaps notify-job', 'patch configmaps notify-job', 'get pods nats-0'],
    };
    const forbidden = [
      'create pods',
      'create pods/exec crypto-kms-0',
      'get secrets operator',
      'patch deployments/scale pillar-api',
      'patch configmaps other',
    ];
    for (const [account, own] of Object.entries(allowed))
      for (const request of [...Object.values(allowed).flat(), ...forbidden])
        assert.equal(await isAllowed(account, request), own.includes(request), `${account}: ${request}`);
  });

  test("the watcher runs the operator's script, and saves its state without disturbing a GitOps tool", async () => {
    const metadata = { name: 'notify-job', labels: { 'tracked-by': 'gitops' } };
    writePrivateFile(getPath('out/tracked.yaml'), toYaml({ apiVersion: 'v1', kind: 'ConfigMap', metadata }));
    await apply('tracked', '--field-manager=gitops');
    const pod = await createJobPod('notify');
    assert.deepEqual(globSync('{secrets,files/*}/*', { cwd: `${pod.root}/site` }).sort(), [
      'files/notify/send.sh',
      'secrets/ca.crt',
      'secrets/health-token',
    ]);
    assert.doesNotMatch(readFileSync(pod.configFile, 'utf8'), /send-hunter2/u);
    const { exitCode, log } = await pod.run();
    const saved = await call('GET', `${CORE}/configmaps/notify-job`);
    assert.deepEqual({ exitCode, labels: saved.metadata.labels }, { exitCode: 0, labels: metadata.labels });
    assert.match(log, /sent: /u);
    assert.match(read('messages'), /notifications are on/u);
    assert.match(saved.data['notify-state.json'], /announcedCommand/u);
  });

  soakTest(
    'a new pod of the watcher remembers what was sent, even after the manifests were applied again',
    async () => {
      const first = read('messages');
      await apply('notify-job');
      await apply('notify-job', '--server-side --force-conflicts --field-manager=gitops');
      assert.partialDeepStrictEqual(await (await createJobPod('notify')).run(), { exitCode: 0 });
      assert.equal(read('messages'), first);
      assert.partialDeepStrictEqual(await (await createJobPod('notify')).run(), { exitCode: 0 });
      assert.match(read('messages').slice(first.length), /NATS is unreachable/u);
    },
  );

  test("the watcher learns from a pod's status that its liveness probe has restarted NATS", async () => {
    const container = { name: 'nats', image: 'nats' };
    const containers = [{ ...container, securityContext: CONTAINER_SECURITY_CONTEXT }];
    const spec = { ...POD_DEFAULTS, containers, serviceAccountName: 'notify-job' };
    const pod = await call('POST', `${CORE}/pods`, { metadata: { name: 'nats-0' }, spec });
    const terminated = { exitCode: 137, message: 'frozen\n', finishedAt: new Date().toISOString() };
    const containerStatuses = [
      { ...container, imageID: '', ready: true, restartCount: 1, lastState: { terminated } },
    ];
    await call('PUT', `${CORE}/pods/nats-0/status`, { ...pod, status: { containerStatuses } });
    assert.partialDeepStrictEqual(await (await createJobPod('notify')).run(), { exitCode: 0 });
    await call('DELETE', `${CORE}/pods/nats-0`);
    const { data } = await call('GET', `${CORE}/configmaps/notify-job`);
    assert.match(data['notify-state.json'], /NATS on nats-0 was restarted automatically/u);
  });

  test("the backup's pod gets nats-server, the files for send, and crypto-kms's plain root key", async () => {
    const { root, spec, configFile, run } = await createJobPod('backup');
    const natsDir = path.dirname((await findTestServer('nats')).path);
    assert.equal((await run(spec.initContainers[0], `:${natsDir}`)).exitCode, 0);
    assert.match(await sh(`${root}/tools/nats-server --version`), /^nats-server/u);
    assert.equal(
      readFileSync(`${root}/site/files/backup/rclone.conf`, 'utf8'),
      read('files/backup/rclone.conf'),
    );
    assert.equal(loadRootKeys(open(configFile)).key, read('secrets/root-key').trim());
    assert.equal(read('out/secrets.yaml').split(btoa(read('secrets/root-key').trim())).length, 2, 'one copy');
  });

  soakTest(
    "the backup's pod unwraps a protected key with the account, settings and files of crypto-kms",
    async () => {
      const key = read('secrets/root-key').trim();
      const recipient = await createRecoveryKey(getPath('hsm'));
      writePrivateFile(getPath('files/crypto-kms/hsm'), read('hsm'));
      const root_key = { recovery, wrap: `age -r ${recipient}`, unwrap: 'age -d -i "$IDENTITY"' };
      const settings = { 'crypto-kms': { IDENTITY: '/etc/colonnade/crypto-kms/hsm' } };
      writeFiles({ ...jobs, root_key, settings }, getPath('recovery'));
      await apply('secrets backup-job crypto-kms');
      const { root, spec, configFile } = await createJobPod('backup');
      assert.equal(loadRootKeys(open(configFile)).key, key);
      assert.deepEqual(globSync('root-key*', { cwd: `${root}/site/secrets` }).sort(), [
        'root-key.age',
        'root-key.id',
        'root-key.wrapped',
      ]);
      assert.equal(spec.serviceAccountName, 'crypto-kms');
      assert.ok(await isAllowed('crypto-kms', 'create pods/exec audit-sink-0'));
      assert.match(read('out/crypto-kms.yaml'), /automountServiceAccountToken: false/u);
      await call('POST', `${CORE}/pods?dryRun=All`, { metadata: { name: 'backup' }, spec });
    },
  );

  soakTest(
    'a job whose key was removed refuses to run, and both it and the CLI say how to delete it',
    async () => {
      const { root_key, settings } = parse(read('colonnade.yaml'));
      const output = writeFiles({ root_key, settings });
      assert.deepEqual(globSync('out/**/notify-job.yaml', { cwd: getPath('') }), []);
      await apply('secrets');
      const keys = Object.keys((await call('GET', `${CORE}/secrets/operator`)).data).join();
      assert.doesNotMatch(keys, /notify/u);
      assert.match(keys, /backup\.colonnade\.yaml/u, 'backups run without a key');
      const { exitCode, log } = await (await createJobPod('notify')).run();
      const [command = 'a command'] = /kubectl .*/u.exec(log) ?? [];
      assert.equal(exitCode, 1);
      assert.ok(output.includes(command), `${output}\n${log}`);
      await sh(command);
      assert.doesNotMatch(
        await sh('kubectl -n pillars get cronjobs,roles,rolebindings,configmaps -o name'),
        /notify/u,
      );
    },
  );
});

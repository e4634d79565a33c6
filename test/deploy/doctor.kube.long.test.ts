// Runs `doctor` outside a cluster, with the real kubectl and kube-apiserver. The test plays the Job controller and a node.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import dns from 'node:dns';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import { type AddressInfo, isIP } from 'node:net';
import path from 'node:path';
import { after, before, describe, mock, test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { installFromConda } from '@colonnade/test-support/conda';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { type Kube, startKube } from '@colonnade/test-support/kube';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { callOrThrow, writeKubeconfig } from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { parseAllDocuments } from 'yaml';
import { getBundlePath } from '../../packages/service-kit/src/programs.ts';
import { runProgram } from '../../packages/service-kit/src/subprocess.ts';

type Job = {
  metadata: { name: string };
  spec: {
    ttlSecondsAfterFinished: number;
    activeDeadlineSeconds: number;
    template: { metadata: object; spec: { containers: [{ command: string[] }] } };
  };
};

const CONFIG = { kubernetes: 'pillars', url: 'https://pillars.example', image: 'colonnade:1', size: 'small' };
const JOBS = '/apis/batch/v1/namespaces/pillars/jobs';
const PODS = '/api/v1/namespaces/pillars/pods';
const HEALTHY = [{ check: 'mongodb on mongodb-0', ok: true, detail: 'primary' }];
const HEALTHY_LOG = `${JSON.stringify({ findings: HEALTHY })}\n0 of 1 checks failed\n`;
/** A headless Service has no name for a pod that is gone. */
const NO_NAMES = `require('dns').lookup = (name, _, done) => setImmediate(done, new Error('no address for ' + name));`;

describe('doctor outside the cluster', {
  skip: (await skipWithoutKube()) || skipWithoutPrograms('openssl'),
}, () => {
  const resources = new AsyncDisposableStack();
  let kube: Kube;
  let env: Record<string, string>;
  let podLog = '';
  const getPath = (name: string) => path.join(kube.dir, name);
  const getNoNamesOption = () => `--require=${getPath('no-names.cjs')}`;
  const call = (method: string, route: string, body?: object, type?: string) =>
    callOrThrow(kube.call, method, route, body as never, type);
  const listJobs = async () => (await call('GET', JOBS)).items as Job[];
  const waitForJob = () => waitFor('the Job', async () => (await listJobs())[0], { limitMs: 60_000 });
  const run = (line: string, changes = {}) =>
    runInProcess(line.split(' '), { cwd: kube.dir, env: { ...env, ...changes } });
  const { lookup: realLookup } = dns;
  const lookup = mock.method(
    dns,
    'lookup',
    (name: string, options: object, done: (error?: unknown) => void) =>
      isIP(name) ? realLookup(name, options, done) : setImmediate(done, new Error(`no address for ${name}`)),
  );

  async function createPod({ metadata: { name }, spec: { template } }: Job, state: object): Promise<void> {
    await call('POST', PODS, {
      metadata: { ...template.metadata, name },
      spec: { ...template.spec, nodeName: 'node' },
    });
    const status = { containerStatuses: [{ name: 'colonnade', state }] };
    await call('PATCH', `${PODS}/${name}/status`, { status }, 'application/merge-patch+json');
  }

  async function runWithPod(line: string, getLog: (job: Job) => Promise<string> | string) {
    const running = run(line);
    const job = await waitForJob();
    podLog = await getLog(job);
    await createPod(job, { terminated: { exitCode: 0 } });
    const result = await running;
    assert.deepEqual(await listJobs(), []);
    return result;
  }

  async function runPodCommand({ spec }: Job): Promise<string> {
    const paths = {
      [getBundlePath('colonnade')]: getCliPath(),
      '/site/colonnade.yaml': getPath('colonnade.yaml'),
    };
    const [program = '', ...args] = spec.template.spec.containers[0].command.map(
      (word) => paths[word] ?? word,
    );
    const podEnv = {
      PATH: path.dirname(process.execPath),
      KUBECONFIG: String(env.KUBECONFIG),
      NODE_OPTIONS: getNoNamesOption(),
    };
    const { stdout, stderr } = await runProgram(program, args, { env: podEnv });
    assert.equal(stderr, '', 'a node could mix two streams within a line');
    return String(stdout);
  }

  before(async () => {
    const tokens = { reader: { user: 'reader', groups: ['readers'] } };
    kube = resources.use(await startKube({ tokens }));
    const KUBECONFIG = await writeKubeconfig(kube.dir, { ...kube, token: 'admin-token' });
    env = { PATH: `${await installFromConda('kubectl')}:${process.env.PATH}`, HOME: kube.dir, KUBECONFIG };
    await writeFile(getPath('no-names.cjs'), NO_NAMES);
    await writeFile(getPath('colonnade.yaml'), JSON.stringify(CONFIG));
    assert.equal((await run('deploy files out')).code, 0);
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await call('POST', '/api/v1/namespaces', { metadata: { name: 'pillars', labels } });
    for (const document of parseAllDocuments(await readFile(getPath('out/operator.yaml'), 'utf8'))) {
      const manifest = document.toJS();
      if (['CronJob', 'Deployment'].includes(manifest.kind))
        await call(
          'POST',
          `/apis/${manifest.apiVersion}/namespaces/pillars/${manifest.kind.toLowerCase()}s`,
          manifest,
        );
    }
    const { certFile, keyFile } = await (await createTestAuthority(kube.dir, 'nodes')).issue('node');
    const tls = { cert: await readFile(certFile), key: await readFile(keyFile) };
    const node = createServer(tls, (_, response) => response.end(podLog));
    resources.defer(() => void node.close().closeAllConnections());
    await once(node.listen(0, '127.0.0.1'), 'listening');
    const status = {
      addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
      daemonEndpoints: { kubeletEndpoint: { Port: (node.address() as AddressInfo).port } },
    };
    await call('POST', '/api/v1/nodes', { metadata: { name: 'node' }, status });
  });
  after(() => resources.disposeAsync().finally(() => mock.reset()));

  test("prints the pod's rows and advice, names a MongoDB that is down, and exits with 8", async () => {
    const { code, stdout, stderr } = await runWithPod('doctor --timeout 1s', runPodCommand);
    assert.equal(code, 8, stderr);
    assert.match(stdout, /^FAULT mongodb on mongodb-0\S+ .*kubectl -n pillars describe pod mongodb-0/mu);
    assert.match(stdout, /^FAULT pillar-api on .*leaves its Service/mu);
    assert.equal(stdout.trim().split('\n').length, podLog.match(/"check":/gu)?.length);
    assert.doesNotMatch(stdout, /^(?:advice|not checked):/mu);
    assert.equal(stderr.match(/^advice: The root key is a plain file/gmu)?.length, 1);
    assert.equal(stderr.match(/checks failed/gu)?.length, 1);
    assert.doesNotMatch(stderr, /kubectl context/u);
  });

  test('exits with 0 and prints the same JSON, for a healthy cluster', async () => {
    const { code, stdout } = await runWithPod('doctor --json', () => HEALTHY_LOG);
    assert.deepEqual([code, JSON.parse(stdout)], [0, { findings: HEALTHY }]);
  });

  test('warns if the cluster runs other files, and adds what only the folder shows', async () => {
    await writeFile(getPath('other.yaml'), JSON.stringify({ ...CONFIG, url: 'https://other.example' }));
    await writeFile(getPath('secrets/old-bridge-key'), '');
    await writeFile(getPath('secrets/.production'), JSON.stringify({ places: ['elsewhere'], addresses: {} }));
    const { stderr } = await runWithPod(
      'doctor --file other.yaml',
      () => `warning: from the pod\n${HEALTHY_LOG}`,
    );
    assert.match(stderr, /^warning: from the pod$/mu);
    assert.match(stderr, /^warning: .*kubectl context/mu);
    assert.match(stderr, /^not checked: .*new bridge key/mu);
    assert.match(stderr, /^advice: This is a rehearsal.*deploy files DIR --production/mu);
  });

  test('checks from here, and says why, if the pod crashes, or kubectl is missing or refused', async () => {
    const reader = await writeKubeconfig(kube.dir, { ...kube, token: 'reader' });
    const line = 'doctor --timeout 1s';
    for (const [{ code, stdout, stderr }, reason] of [
      [await runWithPod(line, () => 'out of memory\n'), /out of memory/u],
      [await run(line, { PATH: kube.dir }), /kubectl: not found/u],
      [await run(line, { KUBECONFIG: reader }), /forbidden/u],
    ] as const) {
      assert.equal(code, 8);
      assert.match(stdout, /^ok +certificates /mu);
      assert.match(String(/^warning: .*may not be real.*/mu.exec(stderr)), reason);
    }
  });

  test('needs no kubectl where the names resolve', async () => {
    lookup.mock.mockImplementationOnce((_name: string, _: object, done: () => void) => setImmediate(done));
    const { stdout, stderr } = await run('doctor --timeout 1s', { PATH: kube.dir });
    assert.match(stdout, /^ok +certificates /mu);
    assert.doesNotMatch(stderr, /kubectl/u);
  });

  test('deletes its Job after Ctrl-C, and leaves that to the cluster after a kill', async () => {
    const options = { cwd: kube.dir, env: { ...env, NODE_OPTIONS: getNoNamesOption() } };
    using cli = spawn(process.execPath, [getCliPath(), 'doctor'], options);
    let notes = '';
    cli.stderr.on('data', (chunk) => {
      notes += chunk;
    });
    const job = await waitForJob();
    assert.ok(job.spec.ttlSecondsAfterFinished > 0 && job.spec.activeDeadlineSeconds > 0);
    await createPod(job, { waiting: { reason: 'ImagePullBackOff' } });
    // The first report of progress comes after 20 seconds.
    if (isSoakTest)
      await waitFor('the reason', () => notes.includes('ImagePullBackOff'), { limitMs: 90_000 });
    cli.kill('SIGINT');
    assert.deepEqual(await once(cli, 'close'), [130, null]);
    await waitFor('the deletion', async () => (await listJobs()).length === 0);
  });
});

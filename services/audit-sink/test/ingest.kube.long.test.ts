import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import {
  buildAuditEvent,
  type PreparedSink,
  prepareSink,
  readLines,
} from '@colonnade/test-support/audit/sink';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { AUDIT_KUBE_STEPS } from '@colonnade/test-support/cli/audit-kube-steps';
import { createBundledCli, type TestCli, testSteps } from '@colonnade/test-support/cli/harness';
import { writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { findFreePort } from '@colonnade/test-support/free-port';
import { type Kube, startKube } from '@colonnade/test-support/kube';
import { createKubectlShell } from '@colonnade/test-support/kubectl';
import { waitFor } from '@colonnade/test-support/wait-for';
import { stringifyCanonical, type ValueObject } from '@colonnade/value';
import { normalizeValue, parseJsonLoosely } from '../src/ingest/parse-list.ts';

/** Covers every level, and the stages of long-running requests. */
const POLICY = `
apiVersion: audit.k8s.io/v1
kind: Policy
rules:
  - level: None
    users: ["system:apiserver"]
  - level: Metadata
    namespaces: ["default"]
    resources: [{ group: "", resources: ["secrets"] }]
  - level: Request
    resources: [{ group: "", resources: ["configmaps"], resourceNames: ["c3"] }]
  - level: RequestResponse
    resources: [{ group: "" }, { group: "apiextensions.k8s.io" }, { group: "authentication.k8s.io" }]
  - level: Metadata
`;

/** Simulates clients with every kind of write, refused requests, a watch, and bodies that are hard to preserve. */
async function generateTraffic(kube: Kube): Promise<void> {
  const configmap = (name: string, data: Record<string, string>) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name },
    data,
  });
  const basePath = '/api/v1/namespaces/audited/configmaps';
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'audited' } };
  assert.equal((await kube.call('POST', '/api/v1/namespaces', { body: namespace })).status, 201);
  for (let i = 0; i < 40; i += 1) {
    const data = { html: `<a href="x&y">${i}</a>`, lines: 'a\nb\u2028c\u2029d', text: 'ü😀'.repeat(i) };
    assert.equal((await kube.call('POST', basePath, { body: configmap(`c${i}`, data) })).status, 201);
  }
  await kube.call('GET', `${basePath}?limit=5`);
  await kube.call('GET', `${basePath}?watch=true&timeoutSeconds=1`);
  await kube.call('GET', '/api/v1/namespaces/audited/configmaps/absent');
  await kube.call('GET', '/api/v1/secrets', { token: 'nobody-token' });
  await kube.call('GET', '/api/v1/nodes', { token: 'wrong' });
  await kube.call('GET', '/version', { token: null });
  await kube.call('POST', basePath, { body: '{"apiVersion":"v1", oops' });
  const patch = { type: 'application/merge-patch+json' };
  // A client may send JSON that a strict parser rejects: a duplicate key, a lone surrogate, or a number beyond 64 bits.
  await kube.call('PATCH', `${basePath}/c1`, { ...patch, body: '{"data":{"a":"1","a":"2","b":"\\ud800"}}' });
  await kube.call('PATCH', `${basePath}/c2`, {
    ...patch,
    body: '{"metadata":{"generation":123456789012345678901234567890}}',
  });
  await kube.call('DELETE', `${basePath}/c3`);
}

const PASSWORD = 'correct-horse-battery';
const ENCODED = Buffer.from(PASSWORD).toString('base64');

/** Sends a password and a token in every form that reaches the audit log, and returns the token. */
async function sendCredentials(kube: Kube): Promise<string> {
  const secret = (name: string) =>
    JSON.stringify({ apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData: { key: PASSWORD } });
  const shell = await createKubectlShell(kube);
  await shell(`
    kubectl create namespace credentials
    kubectl -n credentials create secret generic created --from-literal=key=${PASSWORD}
    echo '${secret('applied')}' | kubectl -n credentials apply --validate=false -f -
    echo '${secret('owned')}' | kubectl -n credentials apply --validate=false --server-side -f -
    kubectl -n credentials get secrets`);
  const basePath = '/api/v1/namespaces/credentials';
  const patch = async (type: string, body: unknown, requestPath = `${basePath}/secrets/created`) =>
    (await kube.call('PATCH', requestPath, { type: `application/${type}+json`, body: JSON.stringify(body) }))
      .status;
  assert.deepEqual(
    [
      await patch('merge-patch', { stringData: { second: PASSWORD }, data: { gone: null } }),
      await patch('strategic-merge-patch', { stringdata: { misspelled: PASSWORD } }),
      await patch('json-patch', [{ op: 'add', path: '/data/third', value: ENCODED }]),
      await patch('json-patch', [{ op: 'add', path: '/stringData', value: { fourth: PASSWORD } }]),
      // The error quotes the whole Secret, even at the Metadata level.
      await patch('merge-patch', { data: { key: 'not base64' } }),
      (await kube.call('POST', '/api/v1/namespaces/default/secrets', { body: secret('quiet') })).status,
      await patch('merge-patch', { data: { other: '!' } }, '/api/v1/namespaces/default/secrets/quiet'),
    ],
    [200, 200, 200, 200, 422, 201, 422],
  );
  await kube.call('GET', `${basePath}/secrets`);
  await kube.call('DELETE', `${basePath}/secrets`);
  await kube.call('POST', `${basePath}/serviceaccounts`, { body: { metadata: { name: 'robot' } } });
  const { value } = await kube.call('POST', `${basePath}/serviceaccounts/robot/token`, {
    body: { spec: {} },
  });
  const { token } = (value as { status: { token: string } }).status;
  await kube.call('POST', '/apis/authentication.k8s.io/v1/tokenreviews', { body: { spec: { token } } });
  return token;
}

const WAIT_OPTIONS = { limitMs: 120_000, everyMs: 250 };

describe('a real kube-apiserver', { skip: await skipWithoutKube() }, () => {
  const resources = new AsyncDisposableStack();
  let sink: PreparedSink;
  let startSink: () => Promise<AsyncDisposable>;
  let running: AsyncDisposable;
  let kube: Kube;
  let cli: TestCli;
  let kubeconfig: string;
  before(async () => {
    sink = resources.use(
      await prepareSink({ maxAuditBytes: 64 * 1024 * 1024, maxFileBytes: 256 * 1024 * 1024 }),
    );
    cli = resources.use(await createBundledCli({ COLONNADE_AUDIT_LOG: sink.logPath }));
    const authority = await createTestAuthority(sink.dir, 'ingest');
    const server = await authority.issue('sink');
    const client = await authority.issue('kube-apiserver');
    const port = await findFreePort();
    startSink = () =>
      sink.start({
        INGEST_PORT: String(port),
        INGEST_TLS_CERT_FILE: server.certFile,
        INGEST_TLS_KEY_FILE: server.keyFile,
        INGEST_CLIENT_CA_FILE: authority.certFile,
        INGEST_CLIENT_NAMES: 'kube-apiserver',
      });
    running = await startSink();
    kubeconfig = await writeKubeconfig(
      sink.dir,
      { server: `https://127.0.0.1:${port}/clusters/prod`, 'certificate-authority': authority.certFile },
      { 'client-certificate': client.certFile, 'client-key': client.keyFile },
    );
    kube = resources.use(
      await startKube({
        auditPolicy: POLICY,
        tokens: { 'nobody-token': { user: 'nobody', groups: ['strangers'] } },
        flags: [
          `--audit-webhook-config-file=${kubeconfig}`,
          '--audit-webhook-batch-max-wait=500ms',
          '--audit-webhook-batch-throttle-enable=false',
          '--audit-webhook-batch-buffer-size=100000',
          '--audit-webhook-initial-backoff=100ms',
        ],
      }),
    );
  });
  after(() => resources.disposeAsync());

  const readKubeEvents = async () =>
    (await readFile(kube.auditLog, 'utf8')).trimEnd().split('\n').map(parseLine);
  const readSinkEvents = async () => (await readLines(sink.logPath)).map(parseLine);
  const assertEqualLogs = async () => {
    assert.deepEqual(
      (await readSinkEvents()).map(toComparableText).sort(),
      (await readKubeEvents()).map(toComparableText).sort(),
    );
    return true;
  };
  const runImport = async (...args: string[]) => {
    const { code, stdout, stderr } = await cli.pipe([
      'audit',
      'import',
      ...args,
      '--webhook-config',
      kubeconfig,
      '--json',
    ]);
    return { code, stderr, ...JSON.parse(stdout || '{}') };
  };
  const save = async (name: string, content: string | Buffer) => {
    await writeFile(path.join(cli.dir, name), content);
    return name;
  };
  const find = async (...args: string[]) => (await cli.pipe(['audit', 'find', ...args, '--json'])).stdout;

  test('its own log matches what it sends to the ingest endpoint, event by event', async () => {
    await generateTraffic(kube);
    await (await createKubectlShell(kube))('kubectl get --raw /version --as=impersonated');
    await waitFor('all of their events', assertEqualLogs, WAIT_OPTIONS);
    const events = await readSinkEvents();
    assert.ok(events.length > 100, `only ${events.length} events`);
    const marked = events.filter((event) => (event.annotations as ValueObject)['colonnade/normalised']);
    assert.ok(
      marked.length > 0 && marked.length < 5,
      `${marked.length} events are marked as not kept exactly`,
    );
    assert.deepEqual(await sink.deadLetters(), []);
  });

  test('find filters by cluster, and shows the user behind an impersonation', async () => {
    assert.match(await find('--cluster', 'prod', '--user', 'impersonated'), /"username":"admin"/u);
    assert.equal(await find('--cluster', 'staging'), '');
  });

  test('credentials are masked wherever the API server puts them, and the rest of the event stays', async () => {
    const token = await sendCredentials(kube);
    await waitFor(
      'the last event',
      async () => /ResponseComplete/u.test(await find('--resource', 'tokenreviews')),
      WAIT_OPTIONS,
    );
    const kubeLog = await readFile(kube.auditLog, 'utf8');
    const sinkLines = await readLines(sink.logPath);
    for (const credential of [PASSWORD, ENCODED, token]) {
      assert.ok(kubeLog.includes(credential));
      assert.deepEqual(
        sinkLines.filter((line) => line.includes(credential)),
        [],
      );
    }
    for (const rest of [
      '{"data":{"gone":null},"stringData":{"second":"*******"}}',
      '[{"op":"add","path":"/data/third","value":"*******"}]',
      '"kubectl.kubernetes.io/last-applied-configuration":"*******"',
      '"username":"system:serviceaccount:credentials:robot"',
      '"type":"Opaque"',
      'secrets is forbidden',
    ])
      assert.ok(
        sinkLines.some((line) => line.includes(rest)),
        rest,
      );
    assert.deepEqual(await sink.deadLetters(), []);
  });

  test('an import restores the events that it dropped while the ingest endpoint was down', async () => {
    await running[Symbol.asyncDispose]();
    const create = (name: string) =>
      kube.call('POST', '/api/v1/namespaces/audited/configmaps', { body: { metadata: { name } } });
    for (let round = 0; round < 15; round += 1)
      await Promise.all(Array.from({ length: 10 }, (_, i) => create(`lost-${round}-${i}`)));
    const countDropped = async () =>
      Number(
        /^apiserver_audit_error_total\{plugin="webhook"\} (\d+)/mu.exec(
          String((await kube.call('GET', '/metrics')).value),
        )?.[1],
      );
    await waitFor('the API server to drop them', async () => (await countDropped()) >= 300, WAIT_OPTIONS);
    running = await startSink();
    await create('afterwards');
    await kube.stopApiserver();
    await waitFor(
      'new events',
      async () => (await readLines(sink.logPath)).join().includes('afterwards'),
      WAIT_OPTIONS,
    );
    const dryRun = await runImport(kube.auditLog, '--dry-run', '--all');
    assert.deepEqual([dryRun.code, dryRun.added, dryRun.events.length], [8, 0, dryRun.missing]);
    assert.ok(dryRun.missing >= 300, JSON.stringify(dryRun));
    const imported = await runImport(kube.auditLog, kube.auditLog);
    assert.deepEqual(
      [imported.code, imported.added, imported.still_missing],
      [0, imported.missing, 0],
      imported.stderr,
    );
    await assertEqualLogs();
    assert.match(await find('--cluster', 'prod', '--name', 'lost-0-0'), /ResponseComplete/u);
    assert.equal((await cli.pipe(['audit', 'verify', '--offline'])).code, 0);
  });

  testSteps(() => cli, AUDIT_KUBE_STEPS, { captured: () => ({ apiServerLog: kube.auditLog }) });

  test('policy explain gives each event the level that the API server gave it', async () => {
    const args = [await save('policy.yaml', POLICY), '--event', kube.auditLog, '--json'];
    const { stdout } = await cli.pipe(['audit', 'policy', 'explain', ...args]);
    const levels = (await readKubeEvents()).map(({ level }) => level);
    assert.deepEqual(
      stdout
        .trimEnd()
        .split('\n')
        .map((line) => parseLine(line).level),
      levels,
    );
    const { rules } = JSON.parse((await cli.pipe(['audit', 'policy', 'check', ...args])).stdout);
    assert.deepEqual(
      [rules[2].events, rules[3].recorded],
      [2, levels.filter((level) => level === 'RequestResponse').length],
    );
  });

  test('an import reads files as people save them, and names what it cannot read', async () => {
    const line = (second: number) =>
      JSON.stringify(
        buildAuditEvent('chosen-by-a-client', {
          requestReceivedTimestamp: `2026-01-31T12:00:0${second}.000000Z`,
        }),
      );
    const torn = await runImport(await save('a.log', `\ufeff${line(1)}\r\n\r\n${line(2).slice(0, 50)}`));
    assert.deepEqual([torn.code, torn.added, torn.unreadable], [8, 1, 1]);
    assert.match(torn.stderr, /a\.log:3: not JSON/u);
    const complete = await runImport(await save('a.log.gz', gzipSync(`${line(1)}\n${line(2)}`)));
    assert.deepEqual([complete.code, complete.compared, complete.added], [0, 2, 1]);
    for (const [file, expectedError] of [
      [await save('wide.log', Buffer.from(`\ufeff${line(3)}`, 'utf16le')), /is UTF-16/u],
      [path.join(import.meta.dirname, 'fixtures/legacy-lines.txt'), /is in the legacy format/u],
    ] as const)
      assert.match((await runImport(file)).stderr, expectedError);
  });

  test('an event that does not reach the log is not counted as added', async () => {
    const huge = buildAuditEvent('huge', { userAgent: 'x'.repeat(5 * 1024 * 1024) });
    const { code, added, still_missing, stderr } = await runImport(
      await save('huge.log', JSON.stringify(huge)),
      '--wait',
      '1s',
    );
    assert.deepEqual([code, added, still_missing], [8, 0, 1]);
    assert.match(stderr, /colonnade audit dead/u);
  });
});

/**
 * The API server's log can contain things that a Value cannot, such as lone surrogates, so both logs are normalized the
 * same way.
 */
function parseLine(line: string): ValueObject {
  return normalizeValue(parseJsonLoosely(line), 500) as ValueObject;
}

/** Serializes an event without the annotations that audit-sink adds, and without the parts that it may mask. */
function toComparableText(event: ValueObject): string {
  const { annotations, ...rest } = event;
  if (/\/(?:secrets|token|tokenreviews)\b/u.test(String(event.requestURI)))
    for (const part of ['requestObject', 'responseObject', 'responseStatus']) delete rest[part];
  const {
    'colonnade/normalised': _mark,
    'colonnade/cluster': _cluster,
    ...others
  } = (annotations ?? {}) as ValueObject;
  const comparable = Object.keys(others).length > 0 ? { ...rest, annotations: others } : rest;
  return stringifyCanonical(comparable);
}

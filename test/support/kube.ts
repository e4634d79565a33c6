import { generateKeyPairSync } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import https from 'node:https';
import path from 'node:path';
import { type Child, startChild } from '@colonnade/embedded/servers';
import { parseValue, type Value } from '@colonnade/value';
import { findKube } from './find-kube.ts';
import { findFreePort } from './free-port.ts';
import { tempDir } from './temp.ts';
import { waitFor } from './wait-for.ts';

export type KubeOptions = {
  /** The contents of the file for `--audit-policy-file`. */
  auditPolicy?: string;
  /** Extra flags for kube-apiserver. */
  flags?: readonly string[];
  /** Tokens besides `admin-token`, each with its user and groups. */
  tokens?: Readonly<Record<string, { user: string; groups: readonly string[] }>>;
};

export type Kube = AsyncDisposable & {
  url: string;
  dir: string;
  /** The API server's certificate as PEM, which also serves as its CA. */
  ca: string;
  /** The file that the API server's log backend writes. It exists only if there is an audit policy. */
  auditLog: string;
  /** Sends a request with a token, or anonymously if the token is null. */
  call(
    method: string,
    route: string,
    options?: { body?: Value | string; token?: string | null; type?: string },
  ): Promise<{ status: number; value: Value }>;
  /** Stops the API server gracefully, so that its audit backends flush. An open watch makes it use all of `limitMs`. */
  stopApiserver(limitMs?: number): Promise<void>;
  /** Starts a new process on the same port, with no memory of earlier watches. */
  restartApiserver(): Promise<void>;
};

const READY_TIMEOUT_MS = 180_000;

/**
 * Starts a real kube-apiserver and etcd for one test, with free ports, fresh state, RBAC, and an `admin-token` that can
 * do everything. No controllers run, so deleted namespaces stay Terminating, nothing is garbage collected, and there
 * are no default ServiceAccounts.
 * @throws Error when the programs are missing (`skipWithoutKube`) or do not start
 */
export async function startKube(options: KubeOptions = {}): Promise<Kube> {
  const programs = await findKube();
  await using startup = new AsyncDisposableStack();
  const dir = startup.use(await tempDir('kube')).path;
  const etcdPort = await findFreePort();
  const peerPort = await findFreePort();
  const port = await findFreePort();
  startup.use(await startEtcd(programs.etcd, dir, etcdPort, peerPort));
  const auditLog = path.join(dir, 'audit.log');
  const args = await prepareApiserverFlags(dir, etcdPort, port, auditLog, options);
  const launch = () =>
    startChild({ command: programs.apiserver, args, logFile: path.join(dir, 'apiserver.log') });
  let apiserver = await launch();
  startup.defer(() => apiserver[Symbol.asyncDispose]());
  const url = `https://127.0.0.1:${port}`;
  const certificate = path.join(dir, 'pki', 'apiserver.crt');
  const call: Kube['call'] = (method, route, requestOptions = {}) =>
    sendToKube(`${url}${route}`, certificate, method, requestOptions);
  const waitUntilReady = () =>
    waitFor(
      'the API server',
      async () => {
        if (apiserver.exit !== undefined) throw new Error(`it ended: ${await readLogTail(dir)}`);
        return (await call('GET', '/readyz')).status === 200;
      },
      { limitMs: READY_TIMEOUT_MS, everyMs: 200 },
    );
  await waitUntilReady();
  const resources = startup.move();
  return {
    url,
    dir,
    ca: await readFile(certificate, 'utf8'),
    auditLog,
    call,
    stopApiserver: async (limitMs = 60_000) => void (await apiserver.stop(limitMs)),
    async restartApiserver() {
      // With a watch open, a graceful shutdown would take a full minute.
      await apiserver.stop(1000);
      apiserver = await launch();
      await waitUntilReady();
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

function startEtcd(command: string, dir: string, port: number, peerPort: number): Promise<Child> {
  const client = `http://127.0.0.1:${port}`;
  const peer = `http://127.0.0.1:${peerPort}`;
  return startChild({
    command,
    args: [
      '--name=test',
      `--data-dir=${path.join(dir, 'etcd')}`,
      '--unsafe-no-fsync',
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=test=${peer}`,
    ],
    logFile: path.join(dir, 'etcd.log'),
  });
}

async function prepareApiserverFlags(
  dir: string,
  etcdPort: number,
  port: number,
  auditLog: string,
  { auditPolicy, flags = [], tokens = {} }: KubeOptions,
): Promise<string[]> {
  const pki = path.join(dir, 'pki');
  await mkdir(pki);
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const files = { key: path.join(pki, 'sa.key'), pub: path.join(pki, 'sa.pub') };
  await writeFile(files.key, privateKey.export({ type: 'pkcs1', format: 'pem' }), { mode: 0o600 });
  await writeFile(files.pub, publicKey.export({ type: 'spki', format: 'pem' }));
  const allTokens = { 'admin-token': { user: 'admin', groups: ['system:masters'] }, ...tokens };
  const rows = Object.entries(allTokens).map(
    ([token, { user, groups }]) => `${token},${user},${user}-uid,"${groups.join(',')}"`,
  );
  await writeFile(path.join(dir, 'tokens.csv'), `${rows.join('\n')}\n`, { mode: 0o600 });
  const audit: string[] = [];
  if (auditPolicy !== undefined) {
    const policyFile = path.join(dir, 'audit-policy.yaml');
    await writeFile(policyFile, auditPolicy);
    audit.push(
      `--audit-policy-file=${policyFile}`,
      `--audit-log-path=${auditLog}`,
      '--audit-log-mode=blocking-strict',
    );
  }
  return [
    `--etcd-servers=http://127.0.0.1:${etcdPort}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    `--secure-port=${port}`,
    `--cert-dir=${pki}`,
    `--service-account-key-file=${files.pub}`,
    `--service-account-signing-key-file=${files.key}`,
    '--service-account-issuer=https://kubernetes.default.svc',
    '--service-cluster-ip-range=10.0.0.0/24',
    '--endpoint-reconciler-type=none',
    `--token-auth-file=${path.join(dir, 'tokens.csv')}`,
    '--authorization-mode=RBAC',
    '--disable-admission-plugins=ServiceAccount',
    ...audit,
    ...flags,
  ];
}

/** Sends one request to an API server whose certificate or CA is in a file. */
export async function sendToKube(
  url: string,
  caFile: string,
  method: string,
  requestOptions: NonNullable<Parameters<Kube['call']>[2]>,
): Promise<{ status: number; value: Value }> {
  const { body, token = 'admin-token', type = 'application/json' } = requestOptions;
  const ca = await readFile(caFile);
  const headers = { 'content-type': type, ...(token === null ? {} : { authorization: `Bearer ${token}` }) };
  const { promise, resolve, reject } = Promise.withResolvers<{ status: number; value: Value }>();
  const request = https.request(url, { method, ca, headers, agent: false, timeout: 10_000 }, (response) => {
    const chunks: Buffer[] = [];
    response.on('data', (chunk: Buffer) => chunks.push(chunk));
    response.on('error', reject);
    response.on('end', () => {
      const text = Buffer.concat(chunks).toString('utf8');
      resolve({ status: response.statusCode ?? 0, value: parseBody(text) });
    });
  });
  request.on('error', reject);
  request.on('timeout', () => request.destroy(new Error('no answer from the API server')));
  request.end(
    typeof body === 'string' ? body : body === undefined ? undefined : JSON.stringify(body, bigintAsNumber),
  );
  return promise;
}

/** Parses a JSON body. The bodies of a watch (several documents) and `/readyz` (not JSON) are returned as strings. */
function parseBody(text: string): Value {
  try {
    return parseValue(text, { maxDepth: 512 });
  } catch {
    return text;
  }
}

function bigintAsNumber(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? Number(value) : value;
}

async function readLogTail(dir: string): Promise<string> {
  const text = await readFile(path.join(dir, 'apiserver.log'), 'utf8').catch(() => '');
  return text.trim().split('\n').slice(-5).join('\n');
}

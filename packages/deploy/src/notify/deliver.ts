import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import path from 'node:path';
import { getCACertificates } from 'node:tls';
import { ColonnadeError } from '@colonnade/contracts';
import { readProxyEnv } from '@colonnade/service-kit/proxy-env';
import { runProgram } from '@colonnade/service-kit/subprocess';

const COMMAND_TIMEOUT_MS = 30_000;
const HEARTBEAT_TIMEOUT_MS = 10_000;
const CA_VARIABLES = ['SSL_CERT_FILE', 'NODE_EXTRA_CA_CERTS'];

/** The job's folder, and `settings.notify`. */
type DeliveryOptions = { cwd: string; variables?: Record<string, string> | undefined };

/**
 * Runs the operator's command with the message on its standard input. Errors leave the command out, because it may
 * contain a webhook's secret.
 * @throws ColonnadeError `unavailable`
 */
export async function deliverMessage(
  command: string,
  text: string,
  { cwd, variables, timeoutMs = COMMAND_TIMEOUT_MS }: DeliveryOptions & { timeoutMs?: number },
): Promise<void> {
  // The output is not captured, because a mailer's background process would keep the pipes open.
  const { exitCode, signal, error } = await runProgram('sh', ['-c', command], {
    cwd,
    // A command that runs Node.js would otherwise ignore the proxy and the system's CAs.
    env: { NODE_USE_ENV_PROXY: '1', NODE_USE_SYSTEM_CA: '1', ...process.env, ...variables },
    input: text,
    attachTo: 'stderr',
    killGroupAfterMs: timeoutMs,
  });
  if (exitCode === 0) return;
  const outcome =
    signal === 'SIGKILL'
      ? `did not finish within ${timeoutMs / 1000} s`
      : `failed (${error?.code ?? signal ?? `exit code ${exitCode}`})`;
  throw new ColonnadeError(
    'unavailable',
    `the command in "notify" ${outcome}. The message will be sent again`,
  );
}

/**
 * Errors leave the URL out, because anyone who knows it can fake the heartbeat.
 * @throws ColonnadeError `unavailable`
 */
export async function sendHeartbeat(url: string, options: DeliveryOptions): Promise<void> {
  const failure = await fetchStatus(url, options).then(
    (status) => (status >= 200 && status < 300 ? undefined : `status ${status}`),
    ({ code }: NodeJS.ErrnoException) => (code === 'ABORT_ERR' ? 'no answer' : (code ?? 'invalid request')),
  );
  if (failure)
    throw new ColonnadeError('unavailable', `the heartbeat failed (${failure}): ${advise(failure)}`);
}

function advise(failure: string): string {
  if (/SELF_SIGNED|UNABLE_TO_(?:GET_ISSUER|VERIFY)|^ENOENT$/u.test(failure))
    return 'its certificate is not trusted. Name the file of its CA in settings.notify.SSL_CERT_FILE';
  return 'check its URL in "notify", and HTTPS_PROXY in settings.notify if the host needs a proxy';
}

/** Avoids `fetch`, which refuses a URL with a password, and quotes it in the error. */
async function fetchStatus(text: string, { cwd, variables = {} }: DeliveryOptions): Promise<number> {
  const url = new URL(text);
  const client = url.protocol === 'https:' ? https : http;
  const caFiles = CA_VARIABLES.flatMap((name) => variables[name] || []);
  const ca = [
    ...getCACertificates(),
    ...getCACertificates('system'),
    ...caFiles.map((file) => readFileSync(path.resolve(cwd, file), 'utf8')),
  ];
  const agent = new client.Agent({ ca, proxyEnv: readProxyEnv(variables) ?? readProxyEnv(process.env) });
  try {
    const options = { agent, signal: AbortSignal.timeout(HEARTBEAT_TIMEOUT_MS) };
    const request = client.get(url, options).on('error', () => {});
    // The signal must also end the wait for a proxy's tunnel, during which the request has no socket.
    const [response] = (await once(request, 'response', { signal: options.signal })) as [IncomingMessage];
    response.destroy();
    return response.statusCode ?? 0;
  } finally {
    agent.destroy();
  }
}

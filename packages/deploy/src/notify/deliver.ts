import { once } from 'node:events';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import { ColonnadeError } from '@colonnade/contracts';
import { runProgram } from '@colonnade/service-kit/subprocess';

const COMMAND_TIMEOUT_MS = 30_000;
const HEARTBEAT_TIMEOUT_MS = 10_000;

/**
 * Runs the operator's command with the message on its standard input. Errors leave the command out, because it may
 * contain a webhook's secret.
 * @throws ColonnadeError `unavailable`
 */
export async function deliverMessage(
  command: string,
  text: string,
  { cwd, timeoutMs = COMMAND_TIMEOUT_MS }: { cwd: string; timeoutMs?: number },
): Promise<void> {
  // The output is not captured, because a mailer's background process would keep the pipes open.
  const { exitCode, signal, error } = await runProgram('sh', ['-c', command], {
    cwd,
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
export async function sendHeartbeat(url: string): Promise<void> {
  const failure = await fetchStatus(url).then(
    (status) => (status >= 200 && status < 300 ? undefined : `status ${status}`),
    ({ code }: NodeJS.ErrnoException) => (code === 'ABORT_ERR' ? 'no answer' : (code ?? 'invalid request')),
  );
  if (failure)
    throw new ColonnadeError('unavailable', `the heartbeat failed (${failure}): check its URL in "notify"`);
}

/** Avoids `fetch`, which refuses a URL with a password, and quotes it in the error. */
async function fetchStatus(text: string): Promise<number> {
  const url = new URL(text);
  const options = { agent: false, signal: AbortSignal.timeout(HEARTBEAT_TIMEOUT_MS) };
  const request = (url.protocol === 'https:' ? https : http).get(url, options).on('error', () => {});
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  response.destroy();
  return response.statusCode ?? 0;
}

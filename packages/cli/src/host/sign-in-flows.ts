// The CLI's side of the three sign-in flows. pillar-api handles all communication with the issuer.

import { hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type NetworkOptions,
  type OperationBody,
  type OperationResponse,
  sendHttpRequest,
  type TypedApiClient,
} from '@colonnade/api-client';
import { ColonnadeError, describeRole, formatQuantity } from '@colonnade/contracts';
import { pauseProgress } from '@colonnade/service-kit/progress';
import { launchDetached } from '@colonnade/service-kit/subprocess';
import { usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { getEnvVariable } from './profiles.ts';

export type SignInResult = Extract<OperationResponse<'POST /sign-in'>, { token: string }>;

export const CALLBACK_PORT = 8765;
const BROWSER_TIMEOUT_MS = 10 * 60_000;
const GITHUB_TIMEOUT_MS = 30_000;
/** How much RFC 8628 lengthens the polling interval after `slow_down`. */
const SLOW_DOWN_MS = 5000;

const createRandomString = () => randomBytes(32).toString('base64url');
const computeCodeChallenge = (verifier: string) => hash('sha256', verifier, 'base64url');

/** Opens the issuer's page in the user's browser, and waits for the redirect on a local port. */
export async function signInByBrowser(
  session: Session,
  api: TypedApiClient,
  port: number,
): Promise<SignInResult> {
  const state = createRandomString();
  const verifier = createRandomString();
  const redirect_uri = `http://127.0.0.1:${port}/callback`;
  const query = { redirect_uri, state, code_challenge: computeCodeChallenge(verifier) };
  const address = String((await api.call('GET /sign-in', { query })).authorization_url);
  using callback = await listenForCallback(port, state);
  using _pause = pauseProgress();
  session.out.note(`Sign in at ${address}`);
  openBrowser(session, address);
  return await completeSignIn(api, { callback_url: await callback.wait(session.signal), verifier });
}

async function listenForCallback(port: number, state: string) {
  const server = createServer((request, response) => {
    const url = URL.parse(`http://127.0.0.1:${port}${request.url}`);
    const headers = { 'content-type': 'text/plain; charset=utf-8', connection: 'close' };
    // Any web page can send a request to this port, but only the real callback knows the state.
    if (url?.pathname !== '/callback' || url.searchParams.get('state') !== state) {
      response.writeHead(404, headers).end('"colonnade login" was not expecting this request.\n');
      return;
    }
    response.once('close', () => server.emit('callback', url.href));
    response.writeHead(200, headers).end('You can close this tab and return to the terminal.\n');
  });
  await once(server.listen(port, '127.0.0.1'), 'listening').catch(({ code }: NodeJS.ErrnoException) => {
    throw usageError(`cannot listen on 127.0.0.1:${port} (${code}): choose another --port`);
  });
  return {
    async wait(signal: AbortSignal): Promise<string> {
      const combinedSignal = AbortSignal.any([signal, AbortSignal.timeout(BROWSER_TIMEOUT_MS)]);
      const [url] = await once(server, 'callback', { signal: combinedSignal }).catch(() => {
        signal.throwIfAborted();
        throw new ColonnadeError('expired', 'timed out waiting for the browser: try again, or use --device');
      });
      return url;
    },
    [Symbol.dispose]() {
      server.close();
      server.closeAllConnections();
    },
  };
}

function openBrowser({ env, out }: Session, address: string): void {
  // Allow only web URLs, because the opener would also run files and other schemes' handlers.
  if (!/^https?:\/\//u.test(address))
    throw new ColonnadeError('internal', "the issuer's address is not an HTTP or HTTPS URL");
  const opener = getEnvVariable(env, 'BROWSER') ?? (process.platform === 'darwin' ? 'open' : 'xdg-open');
  launchDetached(opener, [address], env, () =>
    out.note(`could not start ${opener}: open the address yourself`),
  );
}

/**
 * Shows a code and polls until the user enters it at the issuer. There is no local timeout, because the issuer reports
 * when the code expires.
 */
export async function signInByDevice({ out, signal }: Session, api: TypedApiClient): Promise<SignInResult> {
  const verifier = createRandomString();
  const authorization = await api.call('POST /sign-in/device', {
    body: { code_challenge: computeCodeChallenge(verifier) },
  });
  using _pause = pauseProgress();
  out.note(`Open ${authorization.verification_uri} and enter the code ${authorization.user_code}`);
  let pauseMs = Math.max(1, Number(authorization.interval_s)) * 1000;
  for (;;) {
    await sleep(pauseMs, undefined, { signal }).catch(() => signal.throwIfAborted());
    const response = await api.call('POST /sign-in', {
      body: { device_code: authorization.device_code, verifier },
    });
    if ('token' in response) return response;
    if (response.pending === 'slow_down') pauseMs += SLOW_DOWN_MS;
  }
}

/** Signs in a CI job with its platform's token. */
export function signInAsCiJob(api: TypedApiClient, rule: string, token: string): Promise<SignInResult> {
  return completeSignIn(api, { ci: rule, token });
}

/**
 * Asks GitHub Actions for the job's token.
 * @returns undefined outside GitHub Actions, or if the job lacks the `id-token: write` permission
 */
export async function fetchGitHubActionsIdToken(
  { env, signal }: Session,
  api: TypedApiClient,
  network: NetworkOptions,
): Promise<string | undefined> {
  const address = getEnvVariable(env, 'ACTIONS_ID_TOKEN_REQUEST_URL');
  if (address === undefined) return undefined;
  const url = new URL(address);
  url.searchParams.set('audience', (await api.call('GET /sign-in')).audience ?? '');
  const headers = { authorization: `Bearer ${env.ACTIONS_ID_TOKEN_REQUEST_TOKEN}` };
  try {
    const response = await sendHttpRequest(url, {
      ...network,
      headers,
      signal: AbortSignal.any([signal, AbortSignal.timeout(GITHUB_TIMEOUT_MS)]),
    });
    if (!response.ok) throw new Error(`status ${response.status}`);
    return ((await response.json()) as { value: string }).value;
  } catch (cause) {
    signal.throwIfAborted();
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new ColonnadeError('unavailable', `GitHub Actions did not issue a token for this job: ${reason}`, {
      cause,
    });
  }
}

async function completeSignIn(
  api: TypedApiClient,
  body: OperationBody<'POST /sign-in'>,
): Promise<SignInResult> {
  const response = await api.call('POST /sign-in', { body });
  if ('token' in response) return response;
  throw new ColonnadeError('internal', 'pillar-api did not return a token');
}

/** For example: `Signed in as ci/estate (editor of web) for 15 minutes.` */
export function describeSignIn({
  sub,
  roles,
  scoped_roles,
  team_roles = [],
  created_at,
  expires_at,
}: SignInResult): string {
  const roleSummary =
    [...roles, ...[...scoped_roles, ...team_roles].map(describeRole)].join('; ') || 'no role';
  const minutes = Math.round((Date.parse(expires_at ?? created_at) - Date.parse(created_at)) / 60_000);
  const lifetime =
    minutes % 60 === 0 ? formatQuantity(minutes / 60, 'hour') : formatQuantity(minutes, 'minute');
  return `Signed in as ${sub} (${roleSummary}) for ${lifetime}.`;
}

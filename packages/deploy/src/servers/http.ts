import { once } from 'node:events';
import http, { type IncomingMessage } from 'node:http';
import https, { type RequestOptions } from 'node:https';
import { text } from 'node:stream/consumers';
import { getCACertificates } from 'node:tls';
import { ColonnadeError } from '@colonnade/contracts';
import type { Readiness } from '@colonnade/service-kit';
import {
  filterReachable,
  getInstanceName,
  getInstancePort,
  type Installation,
  type Instance,
  isBootstrapTokenRetired,
  listAddresses,
} from '../installation.ts';
import { getClientUrl } from '../rehearsal.ts';
import { getErrorMessage } from '../text.ts';
import { toExpiredCertificateError } from './expired-certificate.ts';

const TIMEOUT_MS = 15_000;
const SIGN_IN_HINT = 'run "colonnade login", or "colonnade deploy login" while the issuer is down';

/** Avoids `fetch`, which cannot take a CA or a client certificate per request. */
async function send(site: Installation, url: string, options: RequestOptions = {}, body?: string) {
  const isTls = url.startsWith('https:');
  // An ingress usually has a public certificate.
  const ca = isTls
    ? [site.secrets.get('ca.crt'), ...(site.config.kubernetes ? getCACertificates() : [])]
    : [];
  try {
    const request = (isTls ? https : http).request(url, {
      ca,
      agent: false,
      signal: AbortSignal.timeout(site.timeoutMs ?? TIMEOUT_MS),
      ...options,
    });
    const [response] = (await once(request.on('error', () => {}).end(body), 'response')) as [IncomingMessage];
    return { status: response.statusCode ?? 0, body: await text(response) };
  } catch (error) {
    const { host } = new URL(url);
    throw (
      toExpiredCertificateError(site, host, error) ??
      new ColonnadeError('unavailable', `${host} does not answer: ${getErrorMessage(error)}`)
    );
  }
}

/** @throws Error with the service's reasons, unless it is ready */
export async function probeService(site: Installation, instance: Instance): Promise<string> {
  const { secrets } = site;
  const { part, host, copy } = instance;
  const { status, body } =
    part === 'pillar-api' && !site.config.kubernetes
      ? await send(
          site,
          `https://${host}:${site.ports.proxyPeers}/readyz${copy === undefined ? '' : `?events=${copy}`}`,
          {
            cert: secrets.get(`proxy-${host}.crt`),
            key: secrets.get(`proxy-${host}.key`),
          },
        )
      : await send(site, `http://${host}:${getInstancePort(site, instance)}/readyz`);
  if (status === 200) return 'ready';
  throw new Error(
    body.startsWith('<') ? 'does not answer its proxy' : `not ready: ${describeReadinessFailures(body)}`,
  );
}

/** Lists the failing checks in a response to `/readyz`. Quotes any other response, such as a proxy's error. */
export function describeReadinessFailures(body: string): string {
  const { checks = [] } = (body.startsWith('{') ? JSON.parse(body) : {}) as Partial<Readiness>;
  const reasons = checks.filter(({ ok }) => !ok).map(({ name, reason }) => `${name}: ${reason}`);
  return reasons.join('; ') || body.trim().slice(0, 300);
}

/**
 * Fetches the Prometheus metrics of a service that has a separate metrics port.
 * @throws ColonnadeError `unavailable`
 */
export async function fetchMetrics(site: Installation, instance: Instance): Promise<string> {
  const { host } = instance;
  const { status, body } = await send(site, `http://${host}:${getInstancePort(site, instance)}/metrics`);
  if (status === 200) return body;
  throw new ColonnadeError(
    'unavailable',
    `the metrics endpoint of ${getInstanceName(instance)} on ${host} returned ${status}`,
  );
}

/** @throws Error unless the proxy answers, whatever the state of pillar-api */
export async function probeProxy(site: Installation, host: string): Promise<string> {
  await send(site, `https://${host}:${site.ports.proxy}/healthz`);
  return 'answers';
}

/** Returns the API address of the first host to answer, so that no load balancer is needed. */
export async function findApiUrl(site: Installation): Promise<string> {
  const controller = new AbortController();
  const signal = AbortSignal.any([controller.signal, AbortSignal.timeout(site.timeoutMs ?? TIMEOUT_MS)]);
  const attempts = filterReachable(site, site.hosts).map(async (host) => {
    const url = `https://${host}:${site.ports.proxy}`;
    return { url, ...(await send(site, `${url}/healthz`, { signal })) };
  });
  const working = attempts.map(async (attempt) =>
    (await attempt).status === 200 ? attempt : Promise.reject(),
  );
  // Even a proxy without an API gives a more useful error than `url`, which may point to the lost host.
  const winner = await Promise.any(working).catch(() => Promise.any(attempts).catch(() => undefined));
  controller.abort();
  return winner?.url ?? getClientUrl(site);
}

/** Like `findApiUrl`, but in Kubernetes it bypasses the ingress, and so needs the cluster's names. */
export async function findDirectApiUrl(site: Installation): Promise<string> {
  return site.config.kubernetes ? `http://${listAddresses(site, 'pillar-api')[0]}` : await findApiUrl(site);
}

export function getApiToken(site: Installation): string | null {
  if (site.apiToken !== undefined) return site.apiToken;
  if (!isBootstrapTokenRetired(site)) return site.secrets.adminToken();
  const credentials = site.operatorToken?.(site);
  const siteUrls = [site.url, ...listAddresses(site, 'proxy').map((address) => `https://${address}`)];
  // Never send a token that belongs to another installation.
  if (credentials && siteUrls.some((url) => new URL(url).origin === new URL(credentials.url).origin))
    return credentials.token;
  throw new ColonnadeError('misconfigured', `you are not signed in at ${site.url}: ${SIGN_IN_HINT}`);
}

/**
 * Sends a GET, or a POST if there is a body.
 * @throws ColonnadeError from the API, `misconfigured` without a token, or `unavailable`
 */
export async function callApi<T>(site: Installation, url: string, requestBody?: object): Promise<T> {
  const token = getApiToken(site);
  const headers = {
    ...(token !== null && { authorization: `Bearer ${token}` }),
    ...(requestBody && { 'content-type': 'application/json' }),
  };
  const { status, body } = await send(
    site,
    url,
    { method: requestBody ? 'POST' : 'GET', headers },
    JSON.stringify(requestBody),
  );
  if (!body.startsWith('{')) throw new ColonnadeError('unavailable', `${url} answers ${status}`);
  const response = JSON.parse(body);
  if (status === 401 && isBootstrapTokenRetired(site) && site.apiToken === undefined)
    throw new ColonnadeError(response.code, `your sign-in has expired: ${SIGN_IN_HINT}`);
  if (status >= 400) throw new ColonnadeError(response.code, response.detail);
  return response;
}

/** Fetches every page of an API list. */
export async function fetchAllPages<T>(site: Installation, url: string, query = ''): Promise<T[]> {
  const { items, next_cursor: next } = await callApi<{ items: T[]; next_cursor: string | null }>(
    site,
    url + query,
  );
  return next
    ? [...items, ...(await fetchAllPages<T>(site, url, `?cursor=${encodeURIComponent(next)}`))]
    : items;
}

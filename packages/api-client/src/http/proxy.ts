/** HTTPS_PROXY, HTTP_PROXY and NO_PROXY. Each proxy is a URL, or empty. */
export type ProxyEnv = Readonly<Record<string, string>>;

/**
 * Returns the proxy for a URL, if it needs one. Node.js's agents could choose too, but they don't fall back to
 * HTTP_PROXY, and they don't let `example.com` in NO_PROXY cover its subdomains, as curl and `fetch` do.
 */
export function findProxy(url: URL, env: ProxyEnv = {}): URL | undefined {
  const proxy = (url.protocol === 'https:' && env.HTTPS_PROXY) || env.HTTP_PROXY;
  if (!proxy) return undefined;
  const exceptions = (env.NO_PROXY ?? '').split(/[,\s]/u).filter((entry) => entry !== '');
  return exceptions.some((entry) => isCoveredBy(url, entry)) ? undefined : new URL(proxy);
}

function isCoveredBy(url: URL, entry: string): boolean {
  const [, name = entry, port] = /^(\[.+\]|[^:]+):(\d+)$/u.exec(entry) ?? [];
  if (port !== undefined && port !== (url.port || (url.protocol === 'https:' ? '443' : '80'))) return false;
  if (name === '*') return true;
  const host = normalizeHost(url.hostname);
  const domain = normalizeHost(name.replace(/^\*?\./u, ''));
  return host.endsWith(`.${domain}`) || (host === domain && !name.startsWith('*'));
}

/** Removes the brackets of an IPv6 address and the final dot of a name. */
export const normalizeHost = (host: string): string => host.replace(/^\[|[\].]$/gu, '').toLowerCase();

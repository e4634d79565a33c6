/** A proxy cannot reach the loopback address of this host. */
const OWN_HOST = 'localhost,127.0.0.1,[::1]';

/** Sends the requests of `fetch` through the proxy that HTTPS_PROXY or HTTP_PROXY names, except those of NO_PROXY. */
export async function obeyProxy(env: NodeJS.ProcessEnv): Promise<void> {
  const given = (name: string) => env[name.toLowerCase()] || env[name] || '';
  if (given('HTTPS_PROXY') === '' && given('HTTP_PROXY') === '') return;
  // Node.js has this function since 24.14.
  const http = (await import('node:http')) as { setGlobalProxyFromEnv?(env: NodeJS.ProcessEnv): unknown };
  const withScheme = (url: string) => (url === '' || url.includes('://') ? url : `http://${url}`);
  const direct = given('NO_PROXY');
  try {
    http.setGlobalProxyFromEnv?.({
      HTTPS_PROXY: withScheme(given('HTTPS_PROXY')),
      HTTP_PROXY: withScheme(given('HTTP_PROXY')),
      NO_PROXY: direct === '*' ? direct : [OWN_HOST, direct].filter(Boolean).join(','),
    });
  } catch {
    // The address may hold a password, so the message does not repeat it.
    process.stderr.write(
      'colonnade: HTTPS_PROXY or HTTP_PROXY is not the address of an HTTP proxy, and is ignored\n',
    );
  }
}

/** Always bypass the proxy for loopback addresses, which it cannot reach. */
const LOOPBACK_HOSTS = 'localhost,127.0.0.1,[::1]';

/** Routes `fetch` requests through the proxy in HTTPS_PROXY or HTTP_PROXY, except for hosts in NO_PROXY. */
export async function configureProxy(env: NodeJS.ProcessEnv): Promise<void> {
  const getVariable = (name: string) => env[name.toLowerCase()] || env[name] || '';
  if (getVariable('HTTPS_PROXY') === '' && getVariable('HTTP_PROXY') === '') return;
  // Added in Node.js 24.14.
  const http = (await import('node:http')) as { setGlobalProxyFromEnv?(env: NodeJS.ProcessEnv): unknown };
  const withScheme = (url: string) => (url === '' || url.includes('://') ? url : `http://${url}`);
  const noProxy = getVariable('NO_PROXY');
  try {
    http.setGlobalProxyFromEnv?.({
      HTTPS_PROXY: withScheme(getVariable('HTTPS_PROXY')),
      HTTP_PROXY: withScheme(getVariable('HTTP_PROXY')),
      NO_PROXY: noProxy === '*' ? noProxy : [LOOPBACK_HOSTS, noProxy].filter(Boolean).join(','),
    });
  } catch {
    // Leave the address out of the message, because it may contain a password.
    process.stderr.write(
      'colonnade: HTTPS_PROXY or HTTP_PROXY is not the address of an HTTP proxy, and is ignored\n',
    );
  }
}

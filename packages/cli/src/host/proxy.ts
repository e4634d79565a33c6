/** Always bypass the proxy for loopback addresses, which it cannot reach. */
const LOOPBACK_HOSTS = 'localhost,127.0.0.1,[::1]';

/** Routes `fetch` requests through the proxy in HTTPS_PROXY or HTTP_PROXY, except for hosts in NO_PROXY. */
export async function configureProxy(env: NodeJS.ProcessEnv): Promise<void> {
  const getVariable = (name: string) => env[name.toLowerCase()] || env[name] || '';
  if (getVariable('HTTPS_PROXY') === '' && getVariable('HTTP_PROXY') === '') return;
  // Import it only now, because most runs have no proxy.
  const { setGlobalProxyFromEnv } = await import('node:http');
  const withScheme = (url: string) => (url === '' || url.includes('://') ? url : `http://${url}`);
  const noProxy = getVariable('NO_PROXY');
  try {
    setGlobalProxyFromEnv({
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

import { readProxyEnv } from '@colonnade/service-kit/proxy-env';

/** Routes `fetch` requests through the proxy in HTTPS_PROXY or HTTP_PROXY, except for hosts in NO_PROXY. */
export async function configureProxy(env: NodeJS.ProcessEnv): Promise<void> {
  const proxyEnv = readProxyEnv(env);
  if (proxyEnv === undefined) return;
  // Import it only now, because most runs have no proxy.
  const { setGlobalProxyFromEnv } = await import('node:http');
  try {
    setGlobalProxyFromEnv(proxyEnv);
  } catch {
    // Leave the address out of the message, because it may contain a password.
    process.stderr.write(
      'colonnade: HTTPS_PROXY or HTTP_PROXY is not the address of an HTTP proxy, and is ignored\n',
    );
  }
}

/** Always bypass the proxy for loopback addresses, which it cannot reach. */
const LOOPBACK_HOSTS = 'localhost,127.0.0.1,[::1]';

/** @returns the proxy's variables in the form that Node.js accepts, or undefined without a proxy */
export function readProxyEnv(env: NodeJS.ProcessEnv): Record<string, string> | undefined {
  const getVariable = (name: string) => env[name.toLowerCase()] || env[name] || '';
  if (getVariable('HTTPS_PROXY') === '' && getVariable('HTTP_PROXY') === '') return undefined;
  const withScheme = (url: string) => (url === '' || url.includes('://') ? url : `http://${url}`);
  const noProxy = getVariable('NO_PROXY');
  return {
    HTTPS_PROXY: withScheme(getVariable('HTTPS_PROXY')),
    HTTP_PROXY: withScheme(getVariable('HTTP_PROXY')),
    NO_PROXY: noProxy === '*' ? noProxy : [LOOPBACK_HOSTS, noProxy].filter(Boolean).join(','),
  };
}

import { Agent, type AgentOptions } from 'node:http';

/** Shorter than the five seconds after which many servers close an idle connection, so that none closes under a write. */
const IDLE_MS = 4000;

const agents = new Map<string, Promise<Agent>>();

/** Returns the connection pool that all requests with these settings share. */
export function getAgent(url: URL, proxy: URL | undefined, ca: readonly string[] = []): Promise<Agent> {
  const key = [url.protocol, proxy, ...ca].join(' ');
  return agents.getOrInsertComputed(key, () => createAgent(url.protocol === 'https:', proxy, ca));
}

/** Imports TLS and SOCKS only if they are needed, because loading them takes longer than a request. */
async function createAgent(isHttps: boolean, proxy: URL | undefined, ca: readonly string[]): Promise<Agent> {
  const isSocks = proxy?.protocol.startsWith('socks') === true;
  const options: AgentOptions = {
    keepAlive: true,
    timeout: IDLE_MS,
    ...(proxy && !isSocks && { proxyEnv: { HTTP_PROXY: proxy.href, HTTPS_PROXY: proxy.href } }),
  };
  if (proxy?.protocol === 'https:' && ca.length > 0) {
    // An agent has no option for the proxy's own certificate.
    const { default: tls } = await import('node:tls');
    tls.setDefaultCACertificates([...tls.getCACertificates(), ...ca]);
  }
  const agent = isHttps ? await createHttpsAgent(options, ca) : new Agent(options);
  if (isSocks) agent.createConnection = (await import('./socks.ts')).createSocksConnector(proxy, isHttps);
  return agent;
}

async function createHttpsAgent(options: AgentOptions, ca: readonly string[]): Promise<Agent> {
  const { default: https } = await import('node:https');
  const { default: tls } = await import('node:tls');
  if (ca.length === 0) return new https.Agent(options);
  // With the `ca` option, the agent would parse all certificates again for each connection.
  const secureContext = tls.createSecureContext({ ca: [...tls.getCACertificates(), ...ca] });
  return new https.Agent({ ...options, secureContext });
}

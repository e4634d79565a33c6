import type { Agent } from 'node:http';
import { type ConnectionOptions, connect } from 'node:tls';
import { SocksClient } from 'socks';
import { normalizeHost } from './proxy.ts';

/** Connects through a SOCKS5 proxy, such as `ssh -D`, which Node.js's agents would silently bypass. */
export function createSocksConnector(url: URL, isHttps: boolean): Agent['createConnection'] {
  const proxy = {
    type: 5 as const,
    host: normalizeHost(url.hostname),
    port: Number(url.port || 1080),
    userId: decodeURIComponent(url.username),
    password: decodeURIComponent(url.password),
  };
  return (options, onConnected) => {
    const destination = { host: String(options.host), port: Number(options.port) };
    SocksClient.createConnection({ command: 'connect', proxy, destination })
      .then(({ socket }) => {
        if (!isHttps) return onConnected?.(null, socket);
        const secured = connect({ ...(options as ConnectionOptions), socket }, () =>
          onConnected?.(null, secured),
        ).once('error', (error) => onConnected?.(error, secured));
      })
      // The library's own error holds the proxy's password.
      .catch(({ message }: Error) =>
        onConnected?.(Object.assign(new Error(message), { code: 'ERR_PROXY_TUNNEL' }), undefined as never),
      );
    return undefined;
  };
}

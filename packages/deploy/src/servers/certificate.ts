// Makes a running server use a renewed certificate.
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import net from 'node:net';
import tls from 'node:tls';
import { getInstancePort, type Installation, type Instance } from '../installation.ts';
import { isNats } from '../parts.ts';
import { tryUntilTimeout } from '../retry.ts';
import { reloadMongodbCertificate } from './mongodb.ts';
import { reloadRedisCertificate } from './redis.ts';

const TIMEOUT_MS = 10_000;

/**
 * Has a server read its certificate's files again, and checks that it then presents that certificate. NATS must have
 * received SIGHUP already.
 * @returns why it does not, or undefined
 */
export function reloadCertificate(
  site: Installation,
  instance: Instance,
  pem: string,
): Promise<string | undefined> {
  const { part, host } = instance;
  const { fingerprint256 } = new X509Certificate(pem);
  return tryUntilTimeout(site, TIMEOUT_MS, async () => {
    if (part === 'redis') await reloadRedisCertificate(site, host);
    if (part === 'mongodb') await reloadMongodbCertificate(site, host);
    if ((await readFingerprint(site, instance)) !== fingerprint256)
      throw new Error('it still presents the old certificate');
  });
}

async function readFingerprint(site: Installation, instance: Instance): Promise<string> {
  const { part, host } = instance;
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const socket = net.connect(getInstancePort(site, instance), host);
  try {
    // NATS greets a client in plain text before the handshake.
    await once(socket, isNats(part) ? 'data' : 'connect', { signal });
    const tlsSocket = tls.connect({ socket, host, ca: site.secrets.get('ca.crt') });
    await once(tlsSocket, 'secureConnect', { signal });
    const { fingerprint256 } = tlsSocket.getPeerCertificate();
    tlsSocket.destroy();
    return fingerprint256;
  } finally {
    socket.destroy();
  }
}

import { isIP } from 'node:net';
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';

/**
 * Returns the TLS options that make a client expect a certificate for `name`, whichever host it connects to. Node.js
 * refuses to send an IP address as the server name, so an address is only checked against the certificate.
 */
export function expectServerName(
  name: string | undefined,
): Pick<ConnectionOptions, 'servername' | 'checkServerIdentity'> {
  if (name === undefined) return {};
  if (isIP(name) === 0) return { servername: name };
  // An empty name keeps an HTTPS agent from sending the URL's host instead.
  return { servername: '', checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate) };
}

import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import type { TlsOptions } from '@nats-io/transport-node';
import type { BusLogger } from './logger.ts';

/** Node.js calls `checkServerIdentity` as a method of the options that the NATS client gave to `tls.connect`. */
type Handshake = { servername?: string; socket?: Socket };

/**
 * Adds a check of each server's name to a NATS client's TLS options. Unlike Node.js's own check, it accepts a certificate
 * for `localhost` at an IP address, with a warning.
 */
export function withTlsHostnameCheck(tls: TlsOptions, logger: Pick<BusLogger, 'warn'>): TlsOptions {
  const warned = new Set<string>();
  function check(this: Handshake, name: string, certificate: PeerCertificate): Error | undefined {
    // A server that the cluster advertises by IP address may inherit the host name of the one that advertised it.
    if (this.servername) return checkServerIdentity(name, certificate);
    const address = this.socket?.remoteAddress;
    if (address === undefined) return new Error('the connection closed during the TLS handshake');
    if (new X509Certificate(certificate.raw).checkIP(address) !== undefined) return undefined;
    // Releases up to 0.4.0 demanded this name, so a certificate may have no other.
    if (checkServerIdentity('localhost', certificate) !== undefined) {
      const names = certificate.subjectaltname ?? 'no address';
      return new Error(
        `its certificate is not for ${address} but for ${names}. Reissue it, or correct the URL`,
      );
    }
    if (!warned.has(address)) {
      const problem = `The certificate of NATS at ${address} is accepted only because it names localhost, so it could be another server's`;
      logger.warn({ address }, `${problem}. Reissue it for that IP address.`);
    }
    warned.add(address);
    return undefined;
  }
  const options = { ...tls, checkServerIdentity: check };
  return options;
}

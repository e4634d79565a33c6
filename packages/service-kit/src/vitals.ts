import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFile, statfs } from 'node:fs/promises';
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import type { ServiceVitals, Vitals } from '@colonnade/contracts';

/** A server that a service reaches over TLS. */
export type TlsServer = {
  /** A display name, such as `Redis`. */
  name: string;
  host: string;
  port: number;
  /** The server sends a line before the handshake, as NATS does. */
  greets?: boolean;
};

/** The resources that a service depends on. An entry is undefined if its setting is unset. */
export type VitalsSources = {
  folders?: readonly (string | undefined)[];
  certificateFiles?: readonly (string | undefined)[];
  servers?: readonly TlsServer[];
};

type Certificate = Vitals['certificates'][number];

const HANDSHAKE_TIMEOUT_MS = 5000;
const CACHE_TTL_MS = 30_000;
/** The caller only collects replies for one second, so a slow server must not delay the rest. */
const MAX_PROBE_WAIT_MS = 300;
const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/gu;

/**
 * @returns a function that reads free disk space and certificate expiry dates. It lists the files that it can't
 * read, and never throws.
 */
export function createVitalsReader(sources: VitalsSources): () => Promise<ServiceVitals> {
  const { folders = [], certificateFiles = [], servers = [] } = sources;
  const serverCertificates = new Map<TlsServer, Certificate>();
  let lastProbe = { atMs: Number.NEGATIVE_INFINITY, done: Promise.resolve<unknown>(undefined) };
  // An unreachable server keeps its last known certificate.
  const probeServer = async (server: TlsServer) =>
    serverCertificates.set(server, await readServerCertificate(server));
  return async () => {
    if (performance.now() - lastProbe.atMs > CACHE_TTL_MS)
      lastProbe = { atMs: performance.now(), done: Promise.allSettled(servers.map(probeServer)) };
    const [disks, fileCertificates] = await Promise.all([
      readEach(folders, readDisk),
      readEach(certificateFiles, readCertificateFile),
      Promise.race([lastProbe.done, sleep(MAX_PROBE_WAIT_MS, undefined, { ref: false })]),
    ]);
    // A service may create its folder only when it first needs it.
    const unreadable = [
      ...disks.failed.filter(({ cause }) => cause !== 'ENOENT'),
      ...fileCertificates.failed,
    ];
    return {
      disks: disks.found,
      certificates: [...fileCertificates.found.flat(), ...serverCertificates.values()],
      unreadable,
    };
  };
}

async function readEach<T>(paths: readonly (string | undefined)[], read: (path: string) => Promise<T>) {
  const definedPaths = paths.filter((path) => path !== undefined);
  const results = await Promise.allSettled(definedPaths.map(read));
  return {
    found: results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])),
    failed: results.flatMap((result, index) =>
      result.status === 'rejected'
        ? { path: definedPaths[index] ?? '', cause: String(result.reason.code ?? 'invalid') }
        : [],
    ),
  };
}

async function readDisk(folder: string): Promise<Vitals['disks'][number]> {
  const { bavail, blocks, bsize } = await statfs(folder);
  // Network file systems may report exabytes.
  const toBytes = (count: number) => Math.min(count * bsize, Number.MAX_SAFE_INTEGER);
  return { folder, free_bytes: toBytes(bavail), total_bytes: toBytes(blocks) };
}

export const splitCertificates = (pem: string): string[] => pem.match(PEM) ?? [];

/**
 * Returns the certificates of a bundle whose expiry matters, soonest first. A renewed CA appears twice, so its later
 * expiry counts. An expired CA alongside other certificates is a leftover, unless it issued the bundle's leaf.
 */
export function listCertificatesInUse(pem: string): Certificate[] {
  const parsed = splitCertificates(pem).map((block) => new X509Certificate(block));
  const issuer = parsed.find(({ ca }) => !ca)?.issuer;
  const certificates = parsed
    .map((certificate) => summarizeCertificate(certificate, certificate.subject ?? ''))
    .sort((a, b) => a.ends_at_ms - b.ends_at_ms);
  const latest = certificates.filter(
    (certificate) => certificate === certificates.findLast(({ name }) => name === certificate.name),
  );
  const inUse = latest.filter(
    ({ name, is_ca, ends_at_ms }) => !is_ca || name === issuer || ends_at_ms > Date.now(),
  );
  return inUse.length > 0 ? inUse : latest;
}

async function readCertificateFile(file: string): Promise<Certificate[]> {
  const certificates = listCertificatesInUse(await readFile(file, 'utf8'));
  const shorten = ({ name }: Certificate) => name.split('\n').at(-1)?.replace(/^CN=/u, '') || file;
  // Subjects can end alike, such as in an email address. Only the last to expire then gets the short name.
  const owners = new Map(certificates.map((certificate) => [shorten(certificate), certificate]));
  return certificates.map((certificate) => ({
    ...certificate,
    name:
      owners.get(shorten(certificate)) === certificate
        ? shorten(certificate)
        : certificate.name.replaceAll('\n', ', '),
  }));
}

/** Nothing is sent after the handshake, so the certificate need not be trusted. */
async function readServerCertificate({ name, host, port, greets }: TlsServer): Promise<Certificate> {
  const signal = AbortSignal.timeout(HANDSHAKE_TIMEOUT_MS);
  const plain = net.connect({ host, port }).unref();
  let socket: net.Socket = plain.on('error', () => {});
  try {
    await once(plain, greets ? 'data' : 'connect', { signal });
    const servername = net.isIP(host) === 0 ? host : '';
    const secure = tls.connect({ socket: plain, servername, rejectUnauthorized: false });
    socket = secure.on('error', () => {});
    await once(secure, 'secureConnect', { signal });
    const leaf = new X509Certificate(secure.getPeerCertificate().raw);
    return { ...summarizeCertificate(leaf, `${name} at ${host}:${port}`), is_ca: false };
  } finally {
    socket.end(() => socket.destroy());
    if (socket.connecting || signal.aborted) plain.destroy();
  }
}

function summarizeCertificate(
  { ca, validFromDate, validToDate }: X509Certificate,
  name: string,
): Certificate {
  const ends_at_ms = validToDate.getTime();
  return { name, is_ca: ca, ends_at_ms, lifetime_ms: ends_at_ms - validFromDate.getTime() };
}

/** Parses a server list such as `tls://a:4222,b`. */
export function parseTlsServers(name: string, addresses: string, defaultPort: number): TlsServer[] {
  return addresses.split(',').flatMap((address) => {
    const url = URL.parse(`tcp://${address.trim().replace(/^[\w+]+:\/\//u, '')}`);
    if (url === null) return [];
    return { name, host: url.hostname.replace(/^\[|\]$/gu, ''), port: Number(url.port || defaultPort) };
  });
}

export { withReadinessVitals } from './readiness-vitals.ts';

import { createHmac } from 'node:crypto';
import { isIP, SocketAddress } from 'node:net';
import ssh2 from 'ssh2';

/** One entry in a known_hosts file. See SSH_KNOWN_HOSTS FILE FORMAT in sshd(8). */
export type KnownHost = {
  marker: 'none' | 'revoked' | 'cert-authority';
  /** The first field: patterns separated by commas, or one hashed name. */
  hosts: string;
  /** The key type, such as `ssh-ed25519`. */
  type: string;
  /** The key in SSH's wire format. */
  key: Buffer;
};

type HostKeyVerdict =
  | { ok: true }
  /** `changed` means that the host has pinned keys, but not this one. `new` means that it has none. */
  | { ok: false; reason: 'revoked' | 'changed' | 'new' };

const DEFAULT_PORT = 22;
const MARKERS: Readonly<Record<string, KnownHost['marker']>> = {
  '@revoked': 'revoked',
  '@cert-authority': 'cert-authority',
};

/** Parses a known_hosts file, skipping unreadable lines as OpenSSH does. */
export function parseKnownHosts(text: string): KnownHost[] {
  return text.split(/\r?\n/u).flatMap((line) => parseLine(line.replace(/^[ \t]+/u, '')) ?? []);
}

function parseLine(line: string): KnownHost | undefined {
  if (line === '' || line.startsWith('#')) return undefined;
  const fields = line.split(/[ \t]+/u);
  let marker: KnownHost['marker'] = 'none';
  if (line.startsWith('@')) {
    const parsedMarker = MARKERS[fields.shift() as string];
    if (parsedMarker === undefined) return undefined;
    marker = parsedMarker;
  }
  const [hosts, type, encoded] = fields;
  if (!hosts || !type || !encoded || !/^[A-Za-z0-9+/]+={0,2}$/u.test(encoded)) return undefined;
  const key = Buffer.from(encoded, 'base64');
  if (encoded.length % 4 !== 0 || readKeyType(key) !== type) return undefined;
  // Skip a truncated key, so that it doesn't prevent the fallback to a line without a port.
  if (ssh2.utils.parseKey(`${type} ${encoded}`) instanceof Error) return undefined;
  return { marker, hosts, type, key };
}

/** Formats the entries as a known_hosts file, without comments. */
export function formatKnownHosts(knownHosts: readonly KnownHost[]): string {
  return knownHosts
    .map(({ marker, hosts, type, key }) =>
      [...(marker === 'none' ? [] : [`@${marker}`]), hosts, type, key.toString('base64')].join(' '),
    )
    .map((line) => `${line}\n`)
    .join('');
}

/** Reads the key type from the first field of a wire-format key. */
function readKeyType(key: Buffer): string | undefined {
  if (key.length < 4) return undefined;
  const length = key.readUInt32BE(0);
  return length <= 64 && key.length >= 4 + length ? key.toString('latin1', 4, 4 + length) : undefined;
}

/**
 * Returns the name that OpenSSH looks up: `host`, or `[host]:port` for a port other than 22. Addresses are normalized,
 * so `127.1` becomes `127.0.0.1`.
 */
export function toKnownHostsName(host: string, port: number): string {
  const name = normalizeAddress(host) ?? host.toLowerCase();
  return port === DEFAULT_PORT ? name : `[${name}]:${port}`;
}

/** Normalizes an IP address. Returns undefined for anything else. */
function normalizeAddress(host: string): string | undefined {
  if (isIP(host) === 6) return new SocketAddress({ address: host, family: 'ipv6' }).address;
  // URLs allow the same short, octal and hexadecimal forms as inet_aton.
  const url = host.includes(':') ? null : URL.parse(`http://${host}`);
  return url !== null && isIP(url.hostname) === 4 ? url.hostname : undefined;
}

/** Whether a line's first field matches a name in the format of `toKnownHostsName`. */
export function matchesHost(hosts: string, name: string): boolean {
  if (hosts.startsWith('|')) return matchesHashed(hosts, name);
  let isMatch = false;
  for (const pattern of hosts.split(',')) {
    const negated = pattern.startsWith('!');
    if (!matchesPattern((negated ? pattern.slice(1) : pattern).toLowerCase(), name)) continue;
    // A matching negated pattern overrides every other pattern on the line.
    if (negated) return false;
    isMatch = true;
  }
  return isMatch;
}

/** `|1|salt|HMAC-SHA1(salt, name)`, as HashKnownHosts writes it. */
function matchesHashed(hosts: string, name: string): boolean {
  const [, version, salt, hash] = hosts.split('|');
  if (version !== '1' || salt === undefined || hash === undefined) return false;
  const expected = createHmac('sha1', Buffer.from(salt, 'base64')).update(name).digest('base64');
  return expected === hash;
}

/** Matches a pattern with `*` and `?`. It avoids recursion, so that no pattern can take exponential time. */
function matchesPattern(pattern: string, text: string): boolean {
  let patternIndex = 0;
  let textIndex = 0;
  let starIndex = -1;
  let resumeIndex = 0;
  while (textIndex < text.length) {
    if (pattern[patternIndex] === '*') {
      starIndex = patternIndex;
      resumeIndex = textIndex;
      patternIndex += 1;
    } else if (
      patternIndex < pattern.length &&
      (pattern[patternIndex] === '?' || pattern[patternIndex] === text[textIndex])
    ) {
      patternIndex += 1;
      textIndex += 1;
    } else if (starIndex >= 0) {
      resumeIndex += 1;
      patternIndex = starIndex + 1;
      textIndex = resumeIndex;
    } else {
      return false;
    }
  }
  while (pattern[patternIndex] === '*') patternIndex += 1;
  return patternIndex === pattern.length;
}

/**
 * Checks a host's plain key by OpenSSH's rules. A revoked key is always rejected, and a certificate authority's key
 * never counts as a host key. For a port other than 22, lines without a port apply only if no line with that port
 * matches the host.
 */
export function checkHostKey(
  knownHosts: readonly KnownHost[],
  { host, port, key }: { host: string; port: number; key: Buffer },
): HostKeyVerdict {
  const verdict = checkUnderName(knownHosts, toKnownHostsName(host, port), key);
  if (verdict.ok || verdict.reason !== 'new' || port === DEFAULT_PORT) return verdict;
  const portlessVerdict = checkUnderName(knownHosts, toKnownHostsName(host, DEFAULT_PORT), key);
  return portlessVerdict.ok || portlessVerdict.reason === 'revoked' ? portlessVerdict : verdict;
}

function checkUnderName(knownHosts: readonly KnownHost[], name: string, key: Buffer): HostKeyVerdict {
  const lines = knownHosts.filter((line) => matchesHost(line.hosts, name));
  const isSameKey = (line: KnownHost) => line.key.equals(key);
  if (lines.some((line) => line.marker === 'revoked' && isSameKey(line)))
    return { ok: false, reason: 'revoked' };
  const pinned = lines.filter((line) => line.marker === 'none');
  if (pinned.some(isSameKey)) return { ok: true };
  return { ok: false, reason: pinned.length > 0 ? 'changed' : 'new' };
}

/** Whether a host is trusted only through a `@cert-authority` line. */
export function isTrustedOnlyByCa(knownHosts: readonly KnownHost[], host: string, port: number): boolean {
  const names = [toKnownHostsName(host, port), toKnownHostsName(host, DEFAULT_PORT)];
  const lines = knownHosts.filter((line) => names.some((name) => matchesHost(line.hosts, name)));
  return (
    lines.some((line) => line.marker === 'cert-authority') && lines.every((line) => line.marker !== 'none')
  );
}

/**
 * Returns the key types pinned for a host. Requesting only these makes a host with several keys present one that we can
 * verify.
 */
export function listPinnedKeyTypes(knownHosts: readonly KnownHost[], host: string, port: number): string[] {
  const names = [toKnownHostsName(host, port), toKnownHostsName(host, DEFAULT_PORT)];
  for (const name of names) {
    const lines = knownHosts.filter((line) => line.marker === 'none' && matchesHost(line.hosts, name));
    if (lines.length > 0) return [...new Set(lines.map((line) => line.type))];
  }
  return [];
}

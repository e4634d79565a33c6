import { ColonnadeError } from '@colonnade/contracts';
import type { CommandStartedEvent, MongoClientOptions, TransactionOptions } from 'mongodb';

export type MongoOptions = {
  /** The URL of a replica set, `mongodb://host:port,…` or `mongodb+srv://…`, without a password. */
  url: string;
  database: string;
  user?: string | undefined;
  password?: string | undefined;
  /** The database that defines the user. Defaults to the URL's `authSource`, or else `admin`. */
  authDatabase?: string | undefined;
  /** TLS is used if this is set or the URL has `tls=true`. The files can be replaced at runtime. */
  tls?:
    | {
        /** The CA that signed the servers' certificates. Defaults to the system's CAs. */
        caFile?: string | undefined;
        /** A PEM file with the client certificate and its key, for servers that require one. */
        certificateKeyFile?: string | undefined;
      }
    | undefined;
  poolSize?: number | undefined;
  /** How long to look for a primary before an operation fails with `unavailable`. */
  selectTimeoutMs?: number | undefined;
  /** How long one operation may take on the server. */
  operationTimeoutMs?: number | undefined;
  /** Called for each problem with the server that the store can work with. */
  onWarning?: ((warning: string) => void) | undefined;
  /** Called with every command before it is sent; for tests and traces. */
  onCommand?: ((event: CommandStartedEvent) => void) | undefined;
};

export const OPERATION_TIMEOUT_MS = 5000;
const SELECT_TIMEOUT_MS = 3000;
const CONNECT_TIMEOUT_MS = 3000;
const POOL_SIZE = 50;

/** Writes must be durable on a majority. No URL option may weaken this. */
const WRITE_CONCERN = { w: 'majority', journal: true, wtimeoutMS: OPERATION_TIMEOUT_MS } as const;

/** `ssl` is the old name of `tls`. */
const ALLOWED_URL_OPTIONS: ReadonlySet<string> = new Set([
  'replicaset',
  'authsource',
  'authmechanism',
  'tls',
  'ssl',
  'directconnection',
  'compressors',
  'srvmaxhosts',
  'srvservicename',
  'appname',
]);

/** Options that a URL may set only to the value that is enforced anyway. */
const FIXED_URL_OPTIONS: ReadonlyMap<string, string> = new Map([
  ['w', 'majority'],
  ['journal', 'true'],
  ['retrywrites', 'true'],
  ['retryreads', 'true'],
  ['readpreference', 'primary'],
  ['readconcernlevel', 'majority'],
]);

/**
 * Builds the driver options, except for the TLS files.
 * @throws ColonnadeError `misconfigured`, without quoting the URL
 */
export function buildClientOptions(options: MongoOptions): MongoClientOptions {
  const urlOptions = readUrlOptions(options.url);
  if (!/^[A-Za-z0-9_-]{1,63}$/u.test(options.database)) {
    throw new ColonnadeError('misconfigured', 'a database name must be 1–63 characters from A–Z a–z 0–9 _ -');
  }
  if (options.tls !== undefined && (urlOptions.get('tls') ?? urlOptions.get('ssl')) === 'false') {
    throw new ColonnadeError(
      'misconfigured',
      'the MongoDB URL turns TLS off, but a CA or client certificate is set: remove one of them',
    );
  }
  const operationMs = options.operationTimeoutMs ?? OPERATION_TIMEOUT_MS;
  return {
    appName: 'colonnade',
    maxPoolSize: options.poolSize ?? POOL_SIZE,
    serverSelectionTimeoutMS: options.selectTimeoutMs ?? SELECT_TIMEOUT_MS,
    connectTimeoutMS: CONNECT_TIMEOUT_MS,
    waitQueueTimeoutMS: operationMs,
    // This only catches a frozen server. A running server enforces the operation timeout itself.
    socketTimeoutMS: 2 * operationMs,
    readPreference: 'primary',
    readConcern: { level: 'majority' },
    writeConcern: WRITE_CONCERN,
    retryReads: true,
    retryWrites: true,
    monitorCommands: options.onCommand !== undefined,
    ...buildCredentials(options, urlOptions.get('authsource')),
    ...(options.tls === undefined ? {} : { tls: true }),
  };
}

/** Replaces Snappy in the URL's `compressors`, because the driver would agree on it and then miss its module. */
export function withoutSnappy(url: string): string {
  return url.replace(/(?<=[?&]compressors=[^&]*)snappy/giu, 'none');
}

function buildCredentials(
  { user, password, authDatabase }: MongoOptions,
  sourceInUrl: string | undefined,
): MongoClientOptions {
  if (user === undefined && password === undefined) return {};
  return {
    auth: {
      ...(user === undefined ? {} : { username: user }),
      ...(password === undefined ? {} : { password }),
    },
    authSource: authDatabase ?? sourceInUrl ?? 'admin',
  };
}

/**
 * Returns the URL's options, keyed by lowercase name.
 * @throws ColonnadeError `misconfigured`
 */
function readUrlOptions(url: string): ReadonlyMap<string, string> {
  const match = /^mongodb(?:\+srv)?:\/\/(?:([^@/]*)@)?[^/?@]+(?:\/[^?]*)?(?:\?(.*))?$/u.exec(url);
  if (match === null)
    throw new ColonnadeError('misconfigured', 'not a MongoDB URL: expected mongodb://host:port/…');
  if (match[1] !== undefined) {
    throw new ColonnadeError(
      'misconfigured',
      'the MongoDB URL contains a user: put the user and password in their own settings',
    );
  }
  const options = [...new URLSearchParams(match[2] ?? '')];
  for (const [key, value] of options) {
    if (ALLOWED_URL_OPTIONS.has(key.toLowerCase()) || FIXED_URL_OPTIONS.get(key.toLowerCase()) === value)
      continue;
    const name = key.replace(/[^A-Za-z]/gu, '?').slice(0, 40);
    throw new ColonnadeError('misconfigured', `the MongoDB URL may not set "${name}"`);
  }
  return new Map(options.map(([key, value]) => [key.toLowerCase(), value]));
}

export const TRANSACTION_OPTIONS: TransactionOptions = {
  readConcern: { level: 'snapshot' },
  writeConcern: WRITE_CONCERN,
  readPreference: 'primary',
  maxCommitTimeMS: WRITE_CONCERN.wtimeoutMS,
};

import { readFileSync, statSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { assertValidCaBundle } from '@colonnade/service-kit/watch-files';
import type { MongoClient, MongoClientOptions } from 'mongodb';
import type { MongoOptions } from './options.ts';

type TlsMaterial = { ca: Buffer[]; cert: Buffer[]; key: Buffer[] };
type TlsFiles = NonNullable<MongoOptions['tls']>;

/**
 * Loads the CA and client certificate into arrays that the driver reads for each new connection. The arrays are
 * refilled when the files change, so certificates can be replaced at runtime.
 * @throws Error if a file is missing or contains no certificate
 */
export function readTlsFiles(files: TlsFiles): {
  options: MongoClientOptions;
  /**
   * Checks the files before each of this client's connections. If a file is unusable, the previous certificates stay in
   * use.
   */
  attach(client: MongoClient): void;
} {
  const lists: TlsMaterial = { ca: [], cert: [], key: [] };
  let lastStamp = readFileStamp(files);
  replaceMaterial(lists, read(files));
  const refresh = () => {
    try {
      const stamp = readFileStamp(files);
      if (stamp === lastStamp) return;
      replaceMaterial(lists, read(files));
      lastStamp = stamp;
    } catch {
      // The file is being replaced or is invalid. The next connection checks again.
    }
  };
  return {
    options: {
      ...(files.caFile === undefined ? {} : { ca: lists.ca }),
      ...(files.certificateKeyFile === undefined ? {} : { cert: lists.cert, key: lists.key }),
    },
    attach(client) {
      // Monitoring connections emit only heartbeat events, so both events are needed.
      client.on('serverHeartbeatStarted', refresh);
      client.on('connectionCreated', refresh);
    },
  };
}

function read({ caFile, certificateKeyFile }: TlsFiles): TlsMaterial {
  const ca = caFile === undefined ? [] : [readFileSync(caFile)];
  const pair = certificateKeyFile === undefined ? [] : [readFileSync(certificateKeyFile)];
  for (const pem of ca) assertValidCaBundle(pem.toString('latin1'));
  // Throws if the certificate is invalid or the key does not match it.
  createSecureContext({ cert: pair, key: pair });
  return { ca, cert: pair, key: pair };
}

function replaceMaterial(lists: TlsMaterial, current: TlsMaterial): void {
  for (const name of ['ca', 'cert', 'key'] as const)
    lists[name].splice(0, lists[name].length, ...current[name]);
}

/** Returns a stamp that changes whenever a file is written or replaced. */
function readFileStamp({ caFile, certificateKeyFile }: TlsFiles): string {
  const stamps = [caFile, certificateKeyFile].map((file) => {
    if (file === undefined) return '';
    const { ino, size, mtimeNs } = statSync(file, { bigint: true });
    return `${ino} ${size} ${mtimeNs}`;
  });
  return stamps.join(', ');
}

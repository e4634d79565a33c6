import path from 'node:path';
import { readNatsRestarts } from '@colonnade/bus/repair';
import type { ServiceVitals } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { createVitalsReader, parseTlsServers, type TlsServer } from '@colonnade/service-kit/vitals';
import type { PillarApiConfig } from '../config.ts';

/** Reads the disk of an SQLite store, MongoDB's members, and the certificates of NATS, the exchange and MongoDB. */
export function createOwnVitalsReader(
  config: PillarApiConfig,
  estateStore: Pick<EstateStore, 'listMembers' | 'isCorrupt'>,
  countRequests: () => Promise<number>,
  getLastPass: () => ServiceVitals['generated'],
): () => Promise<ServiceVitals> {
  const { store, natsCaFile, exchangeCaFile, storeCaFile, storeCertificateKeyFile } = config;
  const read = createVitalsReader({
    folders: store.kind === 'sqlite' ? [path.dirname(store.path)] : [],
    certificateFiles: [natsCaFile, exchangeCaFile, storeCaFile, storeCertificateKeyFile],
    servers: [
      ...listNatsServers('NATS', config.natsUrl, natsCaFile),
      ...listNatsServers('the exchange', config.exchangeUrl, exchangeCaFile),
      ...(store.kind === 'mongodb' ? listMongodbServers(store.url, storeCaFile) : []),
    ],
  });
  return async () => ({
    ...(await read()),
    is_store_corrupt: estateStore.isCorrupt?.(),
    api_role: config.apiRole,
    ...(config.natsRestartsFile && { nats_restarts: await readNatsRestarts(config.natsRestartsFile) }),
    requests: await countRequests(),
    generated: getLastPass(),
    members: (estateStore.listMembers?.() ?? []).map((member) => ({ kind: 'MongoDB', ...member })),
  });
}

function listNatsServers(name: string, urls: string | undefined, caFile: string | undefined): TlsServer[] {
  if (urls === undefined || (caFile === undefined && !urls.includes('tls://'))) return [];
  return parseTlsServers(name, urls, 4222).map((server) => ({ ...server, greets: true }));
}

/** Lists the TLS servers in a MongoDB URL. It returns none for `mongodb+srv`, which doesn't name its servers. */
function listMongodbServers(url: string, caFile: string | undefined): TlsServer[] {
  const [, hosts] = /^mongodb:\/\/([^/?]+)/u.exec(url) ?? [];
  const hasTls = caFile !== undefined || /[?&](?:tls|ssl)=true/iu.test(url);
  return hosts !== undefined && hasTls ? parseTlsServers('MongoDB', hosts, 27_017) : [];
}

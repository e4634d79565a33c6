import type { Vitals } from '@colonnade/contracts';
import { listCertificatesInUse } from '@colonnade/service-kit/vitals';
import { readConsoleCertificate } from './console-certificate.ts';
import { type Installation, listHostsRunningPart } from './installation.ts';
import type { Part } from './parts.ts';

/** Lists the certificates in use that no service ever sees, so that they can be recorded for `colonnade health`. */
export function listUnmonitoredCertificates(site: Installation): Vitals['certificates'] {
  const listFiles = (part: Part, prefix: string = part) =>
    listHostsRunningPart(site, part).map((host) => `${prefix}-${host}`);
  const listRouteFiles = (part: Part, prefix: string) =>
    listHostsRunningPart(site, part).length > 1 ? [`${prefix}s-ca`, ...listFiles(part, prefix)] : [];
  const files = [
    ...listFiles('proxy'),
    // In a cluster, the mergers are configured with only the Sentinels' addresses, so they don't check these.
    ...(site.isCluster ? listFiles('redis') : []),
    ...listRouteFiles('nats', 'route'),
    ...listRouteFiles('exchange', 'exchange-route'),
  ];
  const pems = new Map(files.map((name) => [name, site.secrets.find(`${name}.crt`)]));
  pems.set('console', readConsoleCertificate(site)?.leaf.toString());
  return [...pems].flatMap(([name, pem = '']) =>
    listCertificatesInUse(pem).map((certificate) => ({
      ...certificate,
      name,
    })),
  );
}

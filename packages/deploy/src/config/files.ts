import type { Installation, Instance } from '../installation.ts';
import { isService, type Part } from '../parts.ts';
import type { FileMap } from '../text.ts';
import { buildHostsFile } from './hosts-file.ts';
import { buildMongodbFiles } from './mongodb.ts';
import { buildExchangeServerFiles, buildNatsFiles } from './nats.ts';
import { buildMongodbScripts } from './pod-scripts/mongodb.ts';
import { buildNatsScripts } from './pod-scripts/nats.ts';
import { buildRedisScripts, buildSentinelScripts } from './pod-scripts/redis.ts';
import { buildProxyFiles } from './proxy.ts';
import { buildRedisFiles, buildSentinelFiles } from './redis.ts';
import { buildServiceFiles } from './services.ts';

const SERVER_FILE_BUILDERS = {
  nats: buildNatsFiles,
  exchange: buildExchangeServerFiles,
  mongodb: buildMongodbFiles,
  redis: buildRedisFiles,
  sentinel: buildSentinelFiles,
  proxy: buildProxyFiles,
};

/** On hosts, `deploy apply` checks the servers and hands over their duties. In Kubernetes, each pod does that itself. */
const POD_SCRIPTS: Partial<Record<Part, (site: Installation, host: string) => FileMap>> = {
  nats: (site, host) => buildNatsScripts(site, 'nats', host),
  exchange: (site, host) => buildNatsScripts(site, 'exchange', host),
  mongodb: buildMongodbScripts,
  redis: buildRedisScripts,
  sentinel: buildSentinelScripts,
};

/**
 * Builds a process's configuration folder, creating any missing secrets. Every runtime runs the `start` script in it.
 */
export function buildInstanceFiles(site: Installation, { part, host }: Instance): FileMap {
  if (isService(part)) return buildServiceFiles(site, part, host);
  const runtimeFiles = site.config.kubernetes
    ? POD_SCRIPTS[part]?.(site, host)
    : buildHostsFile(site, part, host);
  return { ...SERVER_FILE_BUILDERS[part](site, host), ...runtimeFiles };
}

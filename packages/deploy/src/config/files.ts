import type { Installation, Instance } from '../installation.ts';
import { isService, type Part } from '../parts.ts';
import type { Files } from '../text.ts';
import { hostNames } from './host-names.ts';
import { mongodbFiles } from './mongodb.ts';
import { exchangeFiles, natsFiles } from './nats.ts';
import { mongodbScripts } from './pod-scripts/mongodb.ts';
import { natsScripts } from './pod-scripts/nats.ts';
import { redisScripts, sentinelScripts } from './pod-scripts/redis.ts';
import { proxyFiles } from './proxy.ts';
import { redisFiles, sentinelFiles } from './redis.ts';
import { serviceFiles } from './services.ts';

const SERVER_FILE_BUILDERS = {
  nats: natsFiles,
  exchange: exchangeFiles,
  mongodb: mongodbFiles,
  redis: redisFiles,
  sentinel: sentinelFiles,
  proxy: proxyFiles,
};

/** On hosts, `deploy apply` checks the servers and hands over their duties. In Kubernetes, each pod does that itself. */
const POD_SCRIPTS: Partial<Record<Part, (site: Installation, host: string) => Files>> = {
  nats: (site) => natsScripts(site, 'nats'),
  exchange: (site) => natsScripts(site, 'exchange'),
  mongodb: mongodbScripts,
  redis: redisScripts,
  sentinel: sentinelScripts,
};

/**
 * Builds a process's configuration folder, creating any missing secrets. Every runtime runs the `start` script in it.
 */
export function filesOf(site: Installation, { part, host }: Instance): Files {
  if (isService(part)) return serviceFiles(site, part, host);
  const runtimeFiles = site.description.kubernetes
    ? POD_SCRIPTS[part]?.(site, host)
    : hostNames(site, part, host);
  return { ...SERVER_FILE_BUILDERS[part](site, host), ...runtimeFiles };
}

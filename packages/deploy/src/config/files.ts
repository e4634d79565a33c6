import type { Installation, Instance } from '../installation.ts';
import { isService } from '../parts.ts';
import type { Files } from '../text.ts';
import { hostNames } from './host-names.ts';
import { mongodbFiles } from './mongodb.ts';
import { exchangeFiles, natsFiles } from './nats.ts';
import { proxyFiles } from './proxy.ts';
import { redisFiles, sentinelFiles } from './redis.ts';
import { serviceFiles } from './services.ts';

const OTHERS = {
  nats: natsFiles,
  exchange: exchangeFiles,
  mongodb: mongodbFiles,
  redis: redisFiles,
  sentinel: sentinelFiles,
  proxy: proxyFiles,
};

/**
 * Builds a process's configuration folder, creating any missing secrets. Every runtime runs the `start` script in it.
 */
export function filesOf(site: Installation, { part, host }: Instance): Files {
  if (isService(part)) return serviceFiles(site, part, host);
  return { ...OTHERS[part](site, host), ...hostNames(site, part, host) };
}

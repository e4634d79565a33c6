import type { Installation, Instance } from '../installation.ts';
import { isNats, isService } from '../parts.ts';
import { probeProxy, probeService } from './http.ts';
import { probeMongodb } from './mongodb.ts';
import { probeNats } from './nats.ts';
import { probeRedis, probeSentinel } from './redis.ts';

const PROBES = {
  mongodb: probeMongodb,
  redis: probeRedis,
  sentinel: probeSentinel,
  proxy: probeProxy,
};

/**
 * Checks that a process is working.
 * @returns its state
 * @throws Error describing the problem
 */
export function probeInstance(site: Installation, instance: Instance): Promise<string> {
  const { part, host } = instance;
  if (isNats(part)) return probeNats(site, part, host);
  return isService(part) ? probeService(site, instance) : PROBES[part](site, host);
}

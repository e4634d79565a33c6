// The CPU, memory and disk space that each pod asks for.
import { computeNatsCapacityMib } from '../../config/nats.ts';
import type { Installation } from '../../installation.ts';
import type { Part } from '../../parts.ts';

type Requests = { cpu: string; memory: string };
/** `tool` is a pod that provisions, examines or backs up the installation. A `drill` also runs a copy of it. */
type Consumer = Part | 'tool' | 'drill';

const STANDARD_MIB: Partial<Record<Consumer, number>> = {
  drill: 512,
  mongodb: 1024,
  nats: 512,
  'pillar-merger': 512,
  proxy: 64,
  sentinel: 32,
};
const SMALL_MIB: Partial<Record<Consumer, number>> = {
  drill: 512,
  mongodb: 512,
  nats: 256,
  'pillar-api': 256,
  'pillar-merger': 256,
  proxy: 64,
};
const SMALL_MILLICORES: Partial<Record<Consumer, number>> = {
  mongodb: 100,
  'pillar-api': 100,
  'pillar-merger': 100,
  proxy: 25,
};

export function getResourceRequests({ isCluster }: Installation, consumer: Consumer): Requests {
  if (!isCluster)
    return { cpu: `${SMALL_MILLICORES[consumer] ?? 50}m`, memory: `${SMALL_MIB[consumer] ?? 128}Mi` };
  const cpu = consumer === 'pillar-api' || consumer === 'pillar-merger' ? '500m' : '100m';
  const mib = STANDARD_MIB[consumer] ?? 256;
  return { cpu, memory: mib % 1024 === 0 ? `${mib / 1024}Gi` : `${mib}Mi` };
}

/**
 * A StatefulSet's claim size is immutable, so Kubernetes rejects a change that would make the streams outgrow the
 * volume.
 */
export function getVolumeSizeGib(site: Installation, part: Part | 'backups'): number {
  if (part === 'nats')
    return site.config.streams.volume_gib ?? Math.max(20, Math.ceil(computeNatsCapacityMib(site) / 1024));
  return ['redis', 'sentinel', 'crypto-kms'].includes(part) ? 1 : 20;
}

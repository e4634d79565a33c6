// The `instances` key of colonnade.yaml, which sets where each service runs and how many processes it has.
import { z } from 'zod';
import {
  EVENTS_WORKLOAD,
  type KubernetesWorkloadName,
  type Part,
  PORT_NAMES,
  type Ports,
  SERVICES,
  toPart,
} from './parts.ts';

const MAX_COUNT = 100;
/** A service's processes on one host have ports this far apart. */
const PORT_STEP = 100;
const INVALID_PLACEMENT_MESSAGE =
  'must be a count of 1 or more, or a list of hosts such as [a.example, b.example]';

const countInstances = (placement: number | readonly string[]) =>
  typeof placement === 'number' ? placement : placement.length;

const zCount = z.string().regex(/^\d+$/u).transform(Number);
const zPlacement = z
  .union([zCount, z.array(z.string().toLowerCase())], INVALID_PLACEMENT_MESSAGE)
  .refine((placement) => countInstances(placement) >= 1, INVALID_PLACEMENT_MESSAGE)
  .refine(
    (placement) => countInstances(placement) <= MAX_COUNT,
    `a service can have at most ${MAX_COUNT} instances`,
  );

export const PLACEMENT_KEYS = [...SERVICES, 'events'] as const;
export const zInstances = z.partialRecord(z.enum(PLACEMENT_KEYS), zPlacement);

type Instances = z.infer<typeof zInstances>;
type Placement = z.infer<typeof zPlacement>;

/** Returns the host of each process. A count is distributed round-robin over the hosts. */
export function assignHosts(placement: Placement, hosts: readonly string[]): readonly string[] {
  if (typeof placement !== 'number') return placement;
  return Array.from({ length: placement }, (_, index) => hosts[index % hosts.length] as string);
}

/** The port of an extra merger, counted from 2, or of a process for events, counted from 1. */
export const getExtraInstancePort = (ports: Ports, part: Part, copy: number): number =>
  ports[part] + PORT_STEP * (part === 'pillar-api' ? copy : copy - 1);

/**
 * Says why a service cannot be placed this way, or returns undefined.
 * @param hosts undefined with Kubernetes
 */
export function findPlacementProblem(
  service: keyof Instances,
  instances: Instances,
  hosts: readonly string[] | undefined,
  ports: Ports,
  isSmall: boolean,
): string | undefined {
  const placement = instances[service];
  if (placement === undefined) return undefined;
  if (hosts === undefined && typeof placement !== 'number')
    return 'must be a count in a Kubernetes installation. To choose nodes, use "pods: {node_selector: …}"';
  const count = countInstances(placement);
  if (service === 'audit-sink' && isSmall) return count === 1 ? undefined : 'the small size has exactly one';
  if (service === 'audit-sink' && hosts?.length !== 1 && count !== 2)
    return 'a cluster needs exactly two, one for the audit log and one for its copy';
  if (hosts === undefined) return undefined;
  const assignedHosts = assignHosts(placement, hosts);
  const unknownHost = assignedHosts.find((host) => !hosts.includes(host));
  if (unknownHost !== undefined) return `${unknownHost} is not in "hosts" (${hosts.join(', ')})`;
  const mergerPorts = listExtraPorts(
    'pillar-merger',
    assignHosts(instances['pillar-merger'] ?? [], hosts),
    ports,
  ).slice(1);
  if (service === 'pillar-merger') return findPortClash(mergerPorts, [], ports);
  if (service === 'events')
    return findPortClash(listExtraPorts(EVENTS_WORKLOAD, assignedHosts, ports), mergerPorts, ports);
  const repeatedHost = assignedHosts.find((host, index) => assignedHosts.indexOf(host) < index);
  if (repeatedHost === undefined) return undefined;
  const reason =
    typeof placement === 'number'
      ? `${count} instances need ${count} hosts, but "hosts" lists ${hosts.length}`
      : `${repeatedHost} would run it twice`;
  return `${reason}. Only pillar-merger and events can run more than once on a host`;
}

type NamedPort = { name: string; port: number };

function listExtraPorts(
  workload: KubernetesWorkloadName,
  assignedHosts: readonly string[],
  ports: Ports,
): NamedPort[] {
  const length = Math.max(
    0,
    ...assignedHosts.map((host) => assignedHosts.filter((other) => other === host).length),
  );
  return Array.from({ length }, (_, index) => ({
    name: `${workload}-${index + 1}`,
    port: getExtraInstancePort(ports, toPart(workload), index + 1),
  }));
}

function findPortClash(
  requestedPorts: readonly NamedPort[],
  otherPorts: readonly NamedPort[],
  ports: Ports,
): string | undefined {
  const used = [
    ...Object.entries(PORT_NAMES).map(([name, key]) => ({ name, port: ports[key] })),
    ...otherPorts,
  ];
  for (const { name, port } of requestedPorts) {
    const conflict = used.find((candidate) => candidate.port === port);
    if (conflict === undefined && port <= 65_535) continue;
    const reason = conflict === undefined ? 'is too high' : `belongs to ${conflict.name}`;
    return `${name} would use port ${port}, which ${reason}. Change "ports"`;
  }
  return undefined;
}

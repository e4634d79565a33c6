// The `instances` key of colonnade.yaml, which sets where each service runs and how many processes it has.
import { z } from 'zod';
import { EVENTS, type Part, PORT_NAMES, type Ports, partOf, SERVICES, type Workload } from './parts.ts';

const MAX_COUNT = 100;
/** A service's processes on one host have ports this far apart. */
const PORT_STEP = 100;
const EXPECTED = 'must be a count of 1 or more, or a list of hosts such as [a.example, b.example]';

const countOf = (placement: number | readonly string[]) =>
  typeof placement === 'number' ? placement : placement.length;

const zCount = z.string().regex(/^\d+$/u).transform(Number);
const zPlacement = z
  .union([zCount, z.array(z.string().toLowerCase())], EXPECTED)
  .refine((placement) => countOf(placement) >= 1, EXPECTED)
  .refine(
    (placement) => countOf(placement) <= MAX_COUNT,
    `a service can have at most ${MAX_COUNT} instances`,
  );

export const PLACED = [...SERVICES, 'events'] as const;
export const zInstances = z.partialRecord(z.enum(PLACED), zPlacement);

type Instances = z.infer<typeof zInstances>;
type Placement = z.infer<typeof zPlacement>;

/** Returns the host of each process. A count is distributed round-robin over the hosts. */
export function spread(placement: Placement, hosts: readonly string[]): readonly string[] {
  if (typeof placement !== 'number') return placement;
  return Array.from({ length: placement }, (_, index) => hosts[index % hosts.length] as string);
}

/** The port of an extra merger, counted from 2, or of a process for events, counted from 1. */
export const extraPortOf = (ports: Ports, part: Part, copy: number): number =>
  ports[part] + PORT_STEP * (part === 'pillar-api' ? copy : copy - 1);

/**
 * Says why a service cannot be placed this way, or returns undefined.
 * @param hosts undefined with Kubernetes
 */
export function findPlacementError(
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
  const count = countOf(placement);
  if (service === 'audit-sink' && isSmall) return count === 1 ? undefined : 'the small size has exactly one';
  if (service === 'audit-sink' && hosts?.length !== 1 && count !== 2)
    return 'a cluster needs exactly two, one for the audit log and one for its copy';
  if (hosts === undefined) return undefined;
  const placed = spread(placement, hosts);
  const unknown = placed.find((host) => !hosts.includes(host));
  if (unknown !== undefined) return `${unknown} is not in "hosts" (${hosts.join(', ')})`;
  const mergers = listExtraPorts(
    'pillar-merger',
    spread(instances['pillar-merger'] ?? [], hosts),
    ports,
  ).slice(1);
  if (service === 'pillar-merger') return findPortClash(mergers, [], ports);
  if (service === 'events') return findPortClash(listExtraPorts(EVENTS, placed, ports), mergers, ports);
  const repeated = placed.find((host, index) => placed.indexOf(host) < index);
  if (repeated === undefined) return undefined;
  const why =
    typeof placement === 'number'
      ? `${count} instances need ${count} hosts, but "hosts" lists ${hosts.length}`
      : `${repeated} would run it twice`;
  return `${why}. Only pillar-merger and events can run more than once on a host`;
}

type NamedPort = { name: string; port: number };

function listExtraPorts(workload: Workload, placed: readonly string[], ports: Ports): NamedPort[] {
  const length = Math.max(0, ...placed.map((host) => placed.filter((other) => other === host).length));
  return Array.from({ length }, (_, index) => ({
    name: `${workload}-${index + 1}`,
    port: extraPortOf(ports, partOf(workload), index + 1),
  }));
}

function findPortClash(
  wanted: readonly NamedPort[],
  others: readonly NamedPort[],
  ports: Ports,
): string | undefined {
  const used = [...Object.entries(PORT_NAMES).map(([name, key]) => ({ name, port: ports[key] })), ...others];
  for (const { name, port } of wanted) {
    const taken = used.find((one) => one.port === port);
    if (taken === undefined && port <= 65_535) continue;
    const why = taken === undefined ? 'is too high' : `belongs to ${taken.name}`;
    return `${name} would use port ${port}, which ${why}. Change "ports"`;
  }
  return undefined;
}

// The `instances` key of colonnade.yaml, which sets where each service runs and how many processes it has.
import { z } from 'zod';
import { PORT_NAMES, type Ports, SERVICES, type Service } from './parts.ts';

const MAX_COUNT = 100;
/** Mergers on one host have metrics ports this far apart. */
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

export const zInstances = z.partialRecord(z.enum(SERVICES), zPlacement);

type Placement = z.infer<typeof zPlacement>;

/** Returns the host of each process. A count is distributed round-robin over the hosts. */
export function spread(placement: Placement, hosts: readonly string[]): readonly string[] {
  if (typeof placement !== 'number') return placement;
  return Array.from({ length: placement }, (_, index) => hosts[index % hosts.length] as string);
}

/** The metrics port of a host's first, second or later merger. */
export const mergerPortOf = (ports: Ports, copy: number): number =>
  ports['pillar-merger'] + PORT_STEP * (copy - 1);

/**
 * Says why a service cannot be placed this way, or returns undefined.
 * @param hosts undefined with Kubernetes
 */
export function findPlacementError(
  service: Service,
  placement: Placement,
  hosts: readonly string[] | undefined,
  ports: Ports,
): string | undefined {
  if (hosts === undefined && typeof placement !== 'number')
    return 'must be a count in a Kubernetes installation. To choose nodes, use an overlay (docs/operate/scaling.md)';
  const count = countOf(placement);
  if (service === 'audit-sink' && hosts?.length !== 1 && count !== 2)
    return 'a cluster needs exactly two, one for the audit log and one for its copy';
  if (hosts === undefined) return undefined;
  const placed = spread(placement, hosts);
  const unknown = placed.find((host) => !hosts.includes(host));
  if (unknown !== undefined) return `${unknown} is not in "hosts" (${hosts.join(', ')})`;
  const repeated = placed.find((host, index) => placed.indexOf(host) < index);
  if (repeated === undefined) return undefined;
  if (service === 'pillar-merger') return findPortClash(placed, ports);
  const why =
    typeof placement === 'number'
      ? `${count} instances need ${count} hosts, but "hosts" lists ${hosts.length}`
      : `${repeated} would run it twice`;
  return `${why}. Only pillar-merger can run more than once on a host`;
}

function findPortClash(mergerHosts: readonly string[], ports: Ports): string | undefined {
  const most = Math.max(...mergerHosts.map((host) => mergerHosts.filter((other) => other === host).length));
  for (let copy = 2; copy <= most; copy += 1) {
    const port = mergerPortOf(ports, copy);
    const [taken] = Object.entries(PORT_NAMES).find(([, name]) => ports[name] === port) ?? [];
    if (taken === undefined && port <= 65_535) continue;
    const why = taken === undefined ? 'is too high' : `belongs to ${taken}`;
    return `pillar-merger-${copy} would use port ${port}, which ${why}. Change "ports"`;
  }
  return undefined;
}

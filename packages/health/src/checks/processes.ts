import {
  formatQuantity,
  OPTIONAL_SERVICES,
  type PartName,
  SERVICES,
  type Vitals,
} from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { BusEvidence } from '../evidence.ts';
import { buildMissingEvidenceFinding, type HealthFinding } from '../findings.ts';

const INSTANCES_PROBLEM = {
  name: 'instances',
  kind: 'service',
  needs: ['streams'],
  when: 'a service has fewer pods than `colonnade deploy` asked Kubernetes for. Scaling down to that number is fine',
  alert: 'TooFewInstances',
  summary: '@ has too few processes.',
  remedy:
    'Run `kubectl -n NAMESPACE describe pods -l app.kubernetes.io/name=SERVICE` to see why. If you want fewer pods, lower `instances` in `colonnade.yaml`.',
} as const satisfies ProblemDefinition;

export const minimumInstancesCheck: HealthCheck<BusEvidence> = {
  name: 'instances',
  defines: [INSTANCES_PROBLEM],
  run: (evidence) => checkMinimumInstances(evidence, evidence.notes.minimums),
};

const UNKNOWN_PROBLEM = {
  name: 'unknown',
  kind: 'service',
  needs: [],
  when: 'a check lacks the evidence that it needs, and no other problem explains why',
  alert: 'EvidenceIsMissing',
  summary: 'Some health checks cannot read @.',
  remedy:
    'Run `colonnade status`, and check the load, disk and log of the part that sent no report. After an upgrade, make sure that NATS has loaded the new configuration.',
} as const satisfies ProblemDefinition;

export const missingVitalsCheck: HealthCheck<BusEvidence> = {
  name: 'unknown',
  defines: [UNKNOWN_PROBLEM],
  run: checkMissingVitals,
};

const READY_PROBLEM = {
  name: 'ready',
  kind: 'service',
  needs: ['vitals'],
  limits: { forMs: 15_000 },
  when: 'a process is running, but has not been ready for {forMs}. This is urgent if no other process of the service is ready',
  alert: 'ServiceIsNotReady',
  summary: '@ is running but not ready.',
  remedy: "The process's `/readyz` says what it is waiting for, such as NATS or the store. Fix that first.",
} as const satisfies ProblemDefinition;

export const readinessCheck: HealthCheck<BusEvidence> = {
  name: 'ready',
  defines: [READY_PROBLEM],
  run: ({ vitals }) => checkReadiness(vitals),
};

export const CLOCK_PROBLEM = {
  name: 'clock',
  kind: 'service',
  needs: ['vitals'],
  limits: { skewMs: 2000, urgentMs: 30_000 },
  when: "a host's clock differs from the others by more than {skewMs}. This is urgent above {urgentMs}",
  alert: 'ClockIsWrong',
  summary: 'The clock of @ disagrees with the other hosts.',
  remedy: "Synchronize every host's clock with NTP.",
} as const satisfies ProblemDefinition;

export const clockSkewCheck: HealthCheck<BusEvidence> = {
  name: 'clock',
  defines: [CLOCK_PROBLEM],
  run: ({ vitals, vitalsWindowMs }) => checkHostClockSkew(vitals, vitalsWindowMs),
};

type Processes = { services: readonly { name: string }[]; vitals: readonly Vitals[] };

/** The readiness checks whose failures another health check reports, with better advice. */
const REPORTED_ELSEWHERE = new Set(['bridge', 'merge', 'salt-box', 'outbox', 'exchange']);

/** Lists the expected services that have no responding process. */
export function findUnresponsiveServices({ services }: Processes, optional: readonly string[]): string[] {
  const expected = [...SERVICES].filter((name) => !OPTIONAL_SERVICES.has(name) || optional.includes(name));
  return expected.filter((service) => !services.some(({ name }) => name === service));
}

/** A standby sends vitals but answers no ping, while a slow process may answer only the ping. */
function countProcesses(
  { services, vitals }: Processes,
  service: string,
): { pinged: number; reported: number } {
  return {
    pinged: services.filter(({ name }) => name === service).length,
    reported: vitals.filter((report) => report.service === service).length,
  };
}

/** Reports the services that have some processes, but too few. */
export function checkMinimumInstances(
  processes: Processes,
  minimums: Readonly<Record<string, number>>,
): HealthFinding[] {
  return Object.entries(minimums).flatMap(([service, minimum]): HealthFinding[] => {
    const { pinged, reported } = countProcesses(processes, service);
    const running = Math.max(pinged, reported);
    if (pinged === 0 || running >= minimum) return [];
    const title = `${service} has ${running} of its ${minimum} processes`;
    const detail = `Run "kubectl describe pods -l app.kubernetes.io/name=${service}" to see why. To run fewer, lower "instances" in colonnade.yaml.`;
    const part = service as PartName;
    return [
      { check: INSTANCES_PROBLEM.name, part, about: service, problem: { urgency: 'soon', title, detail } },
    ];
  });
}

/** Reports the processes that answer a ping but send no vitals. */
export function checkMissingVitals({ services, vitals }: Processes): HealthFinding[] {
  const active = vitals.filter((report) => report.hook_runner?.role !== 'standby');
  return [...new Set(services.map(({ name }) => name))].flatMap((service) => {
    const { pinged, reported } = countProcesses({ services, vitals: active }, service);
    if (reported >= pinged) return [];
    const detail = `${formatQuantity(pinged - reported, 'process answers', 'processes answer')} pings but sent no report. Check its load, its disk and its log. After an upgrade, make sure that NATS has loaded the new configuration.`;
    return buildMissingEvidenceFinding(`the report of ${service}`, detail, ['vitals']);
  });
}

/** Returns one finding for each service with processes that say that they cannot work. */
export function checkReadiness(
  vitals: readonly Pick<Vitals, 'service' | 'host' | 'unready'>[],
): HealthFinding[] {
  const listPersistentFailures = ({ unready = [] }: Pick<Vitals, 'unready'>) =>
    unready.filter(
      ({ check, for_ms }) => for_ms >= READY_PROBLEM.limits.forMs && !REPORTED_ELSEWHERE.has(check),
    );
  return Array.from(Map.groupBy(vitals, ({ service }) => service)).flatMap(
    ([service, reports]): HealthFinding[] => {
      const unready = reports.filter((report) => listPersistentFailures(report).length > 0);
      if (unready.length === 0) return [];
      const hosts = [...new Set(unready.map(({ host }) => host))].sort().join(', ');
      const causes = new Set(
        unready.flatMap(listPersistentFailures).map(({ check, reason }) => `${check}: ${reason}`),
      );
      const problem = {
        urgency: unready.length === reports.length ? 'now' : 'soon',
        title: `${service} on ${hosts} is running but not ready`,
        detail: `Check its log. Cause: ${[...causes].join('; ')}`,
      } as const;
      return [{ check: READY_PROBLEM.name, part: service as PartName, about: service, problem }];
    },
  );
}

/**
 * Reports each host whose clock disagrees with the median. In a tie, the clock closer to ours counts as right.
 * @param windowMs the span within which all the clocks were read, which does not count as a difference
 */
export function checkHostClockSkew(
  vitals: readonly Pick<Vitals, 'host' | 'clock_ms'>[],
  windowMs: number,
): HealthFinding[] {
  const clocks = new Map(
    vitals.flatMap(({ host, clock_ms }) => (clock_ms === undefined ? [] : [[host, clock_ms]])),
  );
  const sorted = [...clocks.values()].sort((a, b) => a - b);
  const low = sorted[(sorted.length - 1) >> 1] ?? 0;
  const high = sorted[sorted.length >> 1] ?? 0;
  const median = Date.now() < (low + high) / 2 ? low : high;
  const { skewMs, urgentMs } = CLOCK_PROBLEM.limits;
  return Array.from(clocks).flatMap(([host, clockMs]): HealthFinding[] => {
    const offsetMs = Math.abs(clockMs - median);
    if (offsetMs - windowMs <= skewMs) return [];
    const problem = {
      urgency: offsetMs - windowMs > urgentMs ? 'now' : 'soon',
      title: `The clock of ${host} is ${Math.round(offsetMs / 1000)} s ${clockMs > median ? 'ahead of' : 'behind'} the other hosts`,
      detail:
        "Salt's requests, grants and tokens carry times, so a wrong clock makes them fail. Synchronize every host's clock with NTP.",
    } as const;
    return [{ check: CLOCK_PROBLEM.name, about: host, problem }];
  });
}

import type { BusSnapshot, ProcessPlacement } from '@colonnade/bus';
import { type PartName, pluralize, type Vitals } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { BusEvidence } from '../evidence.ts';
import type { EvidenceSource } from '../evidence-sources.ts';
import { buildUnresponsiveFinding, type HealthFinding } from '../findings.ts';
import { checkMinimumInstances, checkMissingVitals, findUnresponsiveServices } from './processes.ts';

export const SERVICE_PROBLEM = {
  name: 'service',
  kind: 'service',
  needs: ['nats'],
  limits: { inboxMissingMs: 30_000 },
  when: "any of these is true:\n\n- a required service, [an optional one that has run before](../operate/monitoring.md#what-should-be-running), NATS, the exchange, an inbox or the store isn't responding\n- there are subscriptions but no exchange\n- an inbox has been missing for {inboxMissingMs}\n- a merger can't use [Salt.Box's Redis](../salt/salt-box.md#if-the-master-times-out)\n- a merger has been unable to use the bridge's Redis for 15 seconds, which is urgent if no other merger can",
  alert: 'PartDoesNotAnswer',
  summary: '@ is not responding.',
  remedy:
    'Run `colonnade status` to see which part is down. Start it if it has stopped. Otherwise it is frozen or cut off, so read its log and restart it, unless it has reported [lost files](#filesarelost) or [a root key at risk](#rootkeyisatrisk). If you removed tls-rotator on purpose, run `colonnade health --forget tls-rotator`. [High availability](../operate/outages.md#what-stops-and-what-keeps-working) says what stops in the meantime.',
} as const satisfies ProblemDefinition;

const HOST_PROBLEM = {
  name: 'host',
  kind: 'service',
  needs: ['vitals', 'streams'],
  when: "a host or one of its services isn't responding. `health` lists what has stopped, and marks it urgent if no other host does that work. This check covers only hosts managed by `colonnade deploy`",
  alert: 'HostLacksServices',
  summary: 'Services on host @ are not responding.',
  remedy:
    'If the host is up, `colonnade doctor` says why its services stopped, and `colonnade deploy apply` starts them again. Otherwise, bring the host back or [replace it](../operate/hosts.md#replace-a-lost-host).',
} as const satisfies ProblemDefinition;

export const unresponsiveServicesCheck: HealthCheck<BusEvidence> = {
  name: 'service',
  defines: [SERVICE_PROBLEM, HOST_PROBLEM],
  run: (evidence) =>
    checkUnresponsiveServices(evidence.silent, evidence.vitals, evidence.notes.placement, evidence.pinged),
};

const LEADERS_PROBLEM = {
  name: 'leaders',
  kind: 'service',
  needs: ['vitals'],
  when: 'more than one hook-runner is acting as leader, so minions can miss refreshes or get outdated pillars',
  alert: 'SeveralLeaders',
  summary: 'More than one @ is acting as leader.',
  remedy:
    'Keep the one with your hooks and the original state folder, stop the others, and run `colonnade generation run --all`. If you wanted a second hook-runner, [set it up as a standby](../automation/hooks.md#standbys-on-other-hosts).',
} as const satisfies ProblemDefinition;

export const multipleLeadersCheck: HealthCheck<BusEvidence> = {
  name: 'leaders',
  part: 'hook-runner',
  defines: [LEADERS_PROBLEM],
  run: ({ vitals }) => checkMultipleHookRunnerLeaders(vitals),
};

type Process = Pick<Vitals, 'service' | 'host' | 'hook_runner'>;

const START_ADVICE =
  'If it has stopped, start it. Otherwise it is frozen or cannot reach NATS, so check its log and restart it.';
const START_KMS_ADVICE =
  'If it has stopped, start it. Otherwise it is frozen, lacks its root key or cannot reach NATS, so check its log and restart it.';
const HOOK_RUNNER_OUTAGE_EFFECT = `Hooks, generations, refreshes and minion deletions have stopped. With a node-ready hook or "serve: generation", minions whose pillars have changed get none. Generated values still rotate on schedule, but minions aren't refreshed.`;
const LOG_OUTAGE_EFFECT = 'Records queue in the AUDIT stream. If it fills up, changes and merges fail.';

/** The effect of losing every process of a service, where that isn't obvious from its name. */
const OUTAGE_EFFECTS: Readonly<Record<string, string>> = {
  'pillar-merger': 'Salt gets no pillars.',
  'hook-runner': HOOK_RUNNER_OUTAGE_EFFECT,
  'tls-rotator':
    'No certificate is rotated. If you removed it on purpose, run "colonnade health --forget tls-rotator".',
  'audit-sink': `No audit log is being written, and audit searches fail. ${LOG_OUTAGE_EFFECT}`,
};

/**
 * Reports the services and hosts that do not respond, and what has stopped as a result.
 * @param silent the services with no responding process
 * @param placement the processes installed by `colonnade deploy`, if it was used
 * @param pinged the service of each process that answered a ping, which is faster than reading its vitals
 */
export function checkUnresponsiveServices(
  silent: readonly string[],
  running: readonly Process[],
  placement: ProcessPlacement,
  pinged: readonly string[],
): HealthFinding[] {
  const hosts = Map.groupBy(findMissing(running, placement, pinged), ({ host }) => host);
  const lostHosts = findLostHosts(running, placement, pinged);
  return [
    ...Array.from(hosts, ([host, missing]) =>
      checkHost(host, missing, { silent, placement, isGone: lostHosts.includes(host) }),
    ).flat(),
    ...silent.map((service) => {
      const startAdvice = service === 'crypto-kms' ? START_KMS_ADVICE : START_ADVICE;
      const detail = [
        OUTAGE_EFFECTS[service],
        (service === 'hook-runner' && describeStandbys(running, placement)) || startAdvice,
      ];
      const missingEvidence: EvidenceSource[] =
        service === 'hook-runner' || service === 'tls-rotator' ? [service] : [];
      const finding = buildUnresponsiveFinding(
        service,
        `${service} does not answer`,
        detail.filter(Boolean).join(' '),
        missingEvidence,
      );
      return { ...finding, part: service as PartName, action: detail[1] };
    }),
  ];
}

/** Lists the hosts on which every process is missing. */
export function findLostHosts(
  running: readonly Process[],
  placement: ProcessPlacement,
  pinged: readonly string[],
): string[] {
  const missing = findMissing(running, placement, pinged);
  const present = [...running, ...placement.filter((instance) => !missing.includes(instance))];
  return [...new Set(missing.map(({ host }) => host))].filter(
    (host) => !present.some((instance) => instance.host === host),
  );
}

/**
 * A process that is missing may only be slow, so a survey without it, or without its vitals, can't end early.
 * @param optional the optional services that are expected
 */
export function isEveryProcessPresent(
  survey: Pick<BusSnapshot, 'services' | 'vitals' | 'notes'>,
  optional: readonly string[],
): boolean {
  const { services, vitals, notes } = survey;
  const pinged = services.map(({ name }) => name);
  return (
    findUnresponsiveServices(survey, optional).length === 0 &&
    checkMissingVitals(survey).length === 0 &&
    checkMinimumInstances(survey, notes.minimums).length === 0 &&
    findMissing(vitals, notes.placement, pinged).length === 0
  );
}

function findMissing(
  running: readonly Process[],
  placement: ProcessPlacement,
  pinged: readonly string[],
): ProcessPlacement {
  const hosts = new Set(placement.map(({ host }) => host));
  // If no running process is on a listed host, the placement was restored from another installation's backup.
  if (!running.some(({ host }) => hosts.has(host))) return [];
  // A process that reports a host that isn't listed could be any instance of its service.
  const ambiguousServices = new Set(
    running.filter(({ host }) => !hosts.has(host)).map(({ service }) => service),
  );
  const unmatched = [...running];
  return placement.filter(({ service, host }) => {
    const index = unmatched.findIndex((instance) => instance.service === service && instance.host === host);
    if (index >= 0) unmatched.splice(index, 1);
    return index < 0 && !ambiguousServices.has(service) && !hasLateVitals(service, running, pinged);
  });
}

/**
 * Whether a process of the service answered the ping but did not send its vitals in time. Standbys don't answer pings.
 */
function hasLateVitals(service: string, running: readonly Process[], pinged: readonly string[]): boolean {
  const reported = running.filter(
    (instance) => instance.service === service && instance.hook_runner?.role !== 'standby',
  );
  return pinged.filter((name) => name === service).length > reported.length;
}

function checkHost(
  host: string,
  missing: ProcessPlacement,
  evidence: { silent: readonly string[]; placement: ProcessPlacement; isGone: boolean },
): HealthFinding[] {
  const { silent, placement, isGone } = evidence;
  const services = [...new Set(missing.map(({ service }) => service))];
  const stopped = services.filter((service) => silent.includes(service));
  // A service with no processes at all gets its own finding.
  if (!isGone && stopped.length === services.length) return [];
  const effects = stopped.map((service) => OUTAGE_EFFECTS[service] ?? `No other ${service} is running.`);
  if (services.includes('audit-sink') && !stopped.includes('audit-sink')) {
    const isFirst = placement.find(({ service }) => service === 'audit-sink')?.host === host;
    const log = isFirst ? 'The first audit log and its anchors are' : 'The copy of the audit log is';
    effects.push(`${log} not being written, and searches use the other log. ${LOG_OUTAGE_EFFECT}`);
  }
  if (effects.length === 0) effects.push('Nothing has stopped, because other processes do the same work.');
  const names = services.join(', ');
  const description = isGone
    ? {
        title: `The host ${host} does not answer`,
        detail: `It ran ${names}. ${effects.join(' ')} If the host is up, "colonnade deploy apply" starts them again. Otherwise bring it back, or set up an empty host with the same name and run that command.`,
      }
    : {
        title: `${pluralize(missing.length, 'A process is', `${missing.length} processes are`)} missing on ${host}: ${names}`,
        detail: `${effects.join(' ')} Run "colonnade doctor" to see why.`,
      };
  return [
    {
      check: HOST_PROBLEM.name,
      about: host,
      problem: { urgency: stopped.length > 0 ? 'now' : 'soon', ...description },
    },
  ];
}

/** A single host's hook-runner that has lost its lease, as on a full disk, also calls itself a standby. */
function describeStandbys(running: readonly Process[], placement: ProcessPlacement): string | undefined {
  if (new Set(placement.map(({ host }) => host)).size === 1) return undefined;
  const standby = running.find(({ hook_runner: runner }) => runner?.role === 'standby' && runner.can_lead);
  return (
    standby &&
    `The standby on ${standby.host} should take over within about 30 seconds. If it doesn't, check its log.`
  );
}

/** Reports more than one leading hook-runner. */
export function checkMultipleHookRunnerLeaders(running: readonly Process[]): HealthFinding[] {
  const leaders = running.filter(
    (instance) => instance.service === 'hook-runner' && instance.hook_runner?.role !== 'standby',
  );
  if (leaders.length < 2) return [];
  const hosts = [...new Set(leaders.map(({ host }) => host))].sort().join(' and ');
  const title = `${leaders.length} hook-runners lead at once, on ${hosts}`;
  const detail =
    'Each sees only some of the changes, so minions can miss refreshes or get outdated pillars. Stop all but one. To add a standby, use "instances" in colonnade.yaml.';
  return [{ check: LEADERS_PROBLEM.name, about: 'hook-runner', problem: { urgency: 'now', title, detail } }];
}

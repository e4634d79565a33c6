import type { ClusterMember, Vitals } from '@colonnade/contracts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { BusEvidence } from '../evidence.ts';
import type { HealthFinding } from '../findings.ts';

const MEMBER_PROBLEM = {
  name: 'member',
  kind: 'service',
  needs: ['vitals'],
  limits: { workingShare: 0.5 },
  when: "a MongoDB member, a Redis server or a Sentinel doesn't work, or some host can't reach it. This is urgent if no Redis server works, or if no more than {workingShare} of the MongoDB members or of the Sentinels do",
  alert: 'MemberIsDown',
  summary: 'The member @ does not work.',
  remedy:
    "Check the server's log and disk, then start it, or restart it if it is frozen. If only some hosts can't reach it, check the network between them. If you removed a Redis server or a Sentinel permanently, run `SENTINEL RESET *` on one Sentinel at a time, 30 seconds apart, while the primary is working.",
} as const satisfies ProblemDefinition;

export const storeMembersCheck: HealthCheck<BusEvidence> = {
  name: 'member',
  part: 'store',
  defines: [MEMBER_PROBLEM],
  run: (evidence) => checkFailingDatabaseMembers(listServiceVitals(evidence, 'pillar-api')),
};

export const redisMembersCheck: HealthCheck<BusEvidence> = {
  name: 'member',
  part: 'redis',
  run: (evidence) => checkFailingDatabaseMembers(listServiceVitals(evidence, 'pillar-merger')),
};

type Observer = Pick<Vitals, 'host' | 'members'>;

const REMOVE_FROM_SENTINELS = 'If you removed it permanently, run "SENTINEL RESET *" on each Sentinel.';
const ADVICE: Readonly<Record<string, string>> = {
  MongoDB: 'Without a majority of the members, writes and merges stop.',
  router: 'Without a router, writes and merges stop.',
  Redis: `If the primary fails and no replica can take over, Salt gets no pillars. ${REMOVE_FROM_SENTINELS}`,
  Sentinel: 'Without a majority of the Sentinels, a failed Redis is not replaced.',
};

/** One member, with the hosts that see it working and those that see its `fault`. */
type MemberViews = ClusterMember & { role: string | undefined; working: string[]; failing: string[] };

function collectViews(vitals: readonly Observer[]): MemberViews[] {
  const observations = vitals.flatMap(({ host, members = [] }) =>
    members.map((member) => ({ host, member })),
  );
  const byMember = Map.groupBy(observations, ({ member }) => `${member.kind} ${member.address}`);
  return Array.from(byMember.values(), (views) => {
    const failingViews = views.filter(({ member }) => member.fault !== null);
    const listHosts = (subset: typeof views) => [...new Set(subset.map(({ host }) => host))].sort();
    return {
      ...((failingViews[0] ?? views[0])?.member as ClusterMember),
      role: views.find(({ member }) => member.role !== undefined)?.member.role,
      working: listHosts(views.filter(({ member }) => member.fault === null)),
      failing: listHosts(failingViews),
    };
  }).sort((a, b) => a.kind.localeCompare(b.kind) || a.address.localeCompare(b.address));
}

/** If most hosts see a member working, then the fault is in a path, and the member still counts toward a majority. */
const isWorking = ({ working, failing }: MemberViews): boolean => working.length > failing.length;

/** Lists each member once, with its fault unless it works for most hosts. */
export function listDatabaseMembers(vitals: readonly Observer[]): ClusterMember[] {
  return collectViews(vitals).map((member) => ({
    kind: member.kind,
    address: member.address,
    fault: isWorking(member) ? null : member.fault,
  }));
}

/**
 * Reports each member of MongoDB, Redis or Sentinel that does not work for some host. A lone server has the `service`
 * check.
 */
export function checkFailingDatabaseMembers(vitals: readonly Observer[]): HealthFinding[] {
  const members = collectViews(vitals);
  return members.flatMap((member): HealthFinding[] => {
    const { kind, address, fault } = member;
    const peers = members.filter((other) => other.kind === kind);
    if (fault === null || (kind === 'MongoDB' && peers.length === 1)) return [];
    // An arbiter raises the majority that a write needs, but cannot confirm one.
    const dataMembers = peers.filter(({ role }) => role !== 'arbiter');
    const working = dataMembers.filter(isWorking).length;
    const isRouter = member.role === 'router';
    // Routers and Redis need no majority, and Redis's list can include replicas that were removed long ago.
    const urgentThreshold =
      kind === 'Redis' || isRouter ? 0 : peers.length * MEMBER_PROBLEM.limits.workingShare;
    const remedy =
      member.working.length === 0
        ? 'Check its log and its disk, then start it, or restart it if it is frozen.'
        : `It works from ${member.working.join(', ')} but not from ${member.failing.join(', ')}, so check the network between those hosts.`;
    const problem = {
      urgency: working > urgentThreshold ? 'soon' : 'now',
      title: `The ${kind} member ${address} ${fault}`,
      detail: [
        `Working members: ${working} of ${peers.length}.`,
        dataMembers.length < peers.length && 'An arbiter does not count, because it holds no data.',
        remedy,
        !isWorking(member) && ADVICE[isRouter ? 'router' : kind],
      ]
        .filter(Boolean)
        .join(' '),
    } as const;
    return [{ check: MEMBER_PROBLEM.name, about: `${kind} ${address}`, problem }];
  });
}

const listServiceVitals = ({ vitals }: BusEvidence, service: string) =>
  vitals.filter((report) => report.service === service);

import { DAY_MS, describeHealthProblem, LIMITS } from '@colonnade/contracts';
import type { RefusedMinion } from '@colonnade/estate-store';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthEvidence } from '../evidence.ts';
import type { HealthFinding } from '../findings.ts';
import { describeMinionLimitFix } from './limits.ts';

const UNREGISTERED_PROBLEM = {
  name: 'unregistered',
  kind: 'service',
  needs: ['store'],
  limits: { failingMs: 60_000, recentMs: 7_200_000, pastMs: DAY_MS },
  when: 'a new minion got no pillar within {recentMs}, and either its master is full or it has kept failing for {failingMs}. Other failures, and minions that their master is set to refuse, are listed under `warnings` for {pastMs}',
  alert: 'NewMinionsGetNoPillar',
  summary: 'New minions of master @ get no pillar.',
  remedy:
    "If the master is full, [delete its retired minions](../pillars/minions.md#retire-a-host) or raise `MINIONS_PER_MASTER`. Otherwise, fix the cause that `colonnade health` shows. Then refresh the new minions' pillars.",
} as const satisfies ProblemDefinition;

const { failingMs, recentMs, pastMs } = UNREGISTERED_PROBLEM.limits;
const MAX_LISTED_CAUSES = 5;

export const refusedUnregisteredMinionsCheck: HealthCheck = {
  name: 'unregistered',
  defines: [UNREGISTERED_PROBLEM],
  part: 'masters',
  skipWithout: ['store'],
  async run(evidence) {
    if (evidence.fleet === undefined) return undefined;
    const { incarnation, sizes } = evidence.fleet;
    const findings: HealthFinding[] = [];
    for (const [master, minionCount] of sizes)
      findings.push(...(await checkMaster(evidence, incarnation, master, minionCount)));
    return findings;
  },
};

async function checkMaster(
  { store, config }: HealthEvidence,
  incarnation: string,
  master: string,
  minionCount: number,
): Promise<HealthFinding[]> {
  const recent = (await store.getRefusedMinions(incarnation, master)).filter(
    ({ atMs }) => Math.abs(Date.now() - atMs) < pastMs,
  );
  const registered = await Promise.all(recent.map(({ id }) => store.getMinion(master, id)));
  const refused = recent.filter((_, index) => registered[index] === undefined);
  if (refused.length === 0) return [];
  const isFull = minionCount >= config.minionsPerMaster;
  const title = `New minions of the master ${master} get no pillar`;
  const advice = new Set(refused.map((minion) => getAdvice(master, minion, isFull)));
  const detail = `${describeRefusals(refused)}. ${[...advice].join(' ')}`;
  const finding = { check: UNREGISTERED_PROBLEM.name, about: master } as const;
  if (refused.some((minion) => isFailing(minion, isFull)))
    return [{ ...finding, problem: { urgency: 'now', title, detail } }];
  return [{ ...finding, warning: describeHealthProblem({ title, detail }) }];
}

/** A master that is set to refuse unknown minions is doing its job, and a single failure may have passed. */
function isFailing({ code, sinceMs, atMs }: RefusedMinion, isFull: boolean): boolean {
  if (code === 'unknown_minion' || Date.now() - atMs > recentMs) return false;
  return isFull || atMs - sinceMs >= failingMs;
}

function describeRefusals(refused: readonly RefusedMinion[]): string {
  const causes = Array.from(
    Map.groupBy(refused, ({ reason }) => reason.replace(/\.$/u, '')),
    ([cause, minions]) => `${minions.map(({ id }) => id).join(', ')}: ${cause}`,
  );
  const isTruncated = causes.length > MAX_LISTED_CAUSES || refused.length >= LIMITS.refusedNames;
  return causes.slice(0, MAX_LISTED_CAUSES).join('; ') + (isTruncated ? '; and possibly others' : '');
}

function getAdvice(master: string, { code }: RefusedMinion, isFull: boolean): string {
  if (code === 'unknown_minion')
    return `Register a host with "colonnade minion set ${master} ID", or delete its Salt key.`;
  return isFull ? describeMinionLimitFix(master) : 'Once the cause is fixed, refresh their pillars.';
}

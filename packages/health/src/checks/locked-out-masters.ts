import { DAY_MS, type MasterRedisAuthRefusal, masterRedisUser, toIsoTime } from '@colonnade/contracts';
import { parseMasterHosts } from '@colonnade/estate-store/master-hosts';
import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthEvidence } from '../evidence.ts';
import { type HealthFinding, toMasterFailure } from '../findings.ts';
import { CLOCK_PROBLEM } from './processes.ts';

const LOCKED_OUT_PROBLEM = {
  name: 'locked_out',
  kind: 'service',
  needs: ['vitals', 'store'],
  limits: { pastMs: DAY_MS, servedMs: 60_000 },
  when: "Redis has refused a master's user within {pastMs}, and the master has received no pillar since then or in the last {servedMs}. A missing permission is urgent. A wrong password, or a missing or disabled user, is only a warning, because anyone who can reach Redis can cause the same refusal",
  alert: 'MasterIsLockedOut',
  summary: 'Redis refuses the user of master @.',
  remedy:
    "Run `ACL LOG` in Redis to see what it refused, and from where. Check the master's `username` and `password_file`, and that every Redis server has the master's line in `users.acl`.",
} as const satisfies ProblemDefinition;

export const lockedOutMastersCheck: HealthCheck = {
  name: 'locked_out',
  part: 'masters',
  defines: [LOCKED_OUT_PROBLEM],
  run: checkLockedOutMasters,
};

const { pastMs, servedMs } = LOCKED_OUT_PROBLEM.limits;
const { skewMs } = CLOCK_PROBLEM.limits;

/**
 * Finds the masters that Redis has refused since their last pillar. A master that is being served is never reported,
 * because the refusal could be anyone's attempt to use its name. One without a report is too new to be judged.
 */
function checkLockedOutMasters({ fleet, vitals }: HealthEvidence): HealthFinding[] {
  if (fleet === undefined) return [];
  const { masters, reports, nowMs } = fleet;
  const refusals = vitals.flatMap((report) => report.redis_refusals ?? []);
  const newestRefusals = new Map(
    refusals.toSorted((a, b) => a.at_ms - b.at_ms).map((refusal) => [refusal.master, refusal]),
  );
  return masters.flatMap((master, index) => {
    const refusal = newestRefusals.get(master);
    const { servedAtMs = 0, seenAtMs = nowMs } = reports[index] ?? {};
    if (refusal === undefined || nowMs - refusal.at_ms > pastMs || nowMs - servedAtMs < servedMs) return [];
    // A report needs the same password and permissions as a request.
    const { hosts } = parseMasterHosts(reports[index]);
    if (hosts.length > 0 && hosts.every(({ atMs }) => atMs > refusal.at_ms)) return [];
    const explains = new Set(hosts.map(({ host }) => toMasterFailure(master, 'silent', host)));
    // Another merger, with its own clock, may have served the master.
    return refusal.at_ms > (servedAtMs || seenAtMs) + skewMs
      ? { ...toLockoutFinding(refusal), explains }
      : [];
  });
}

function toLockoutFinding({ master, kind, at_ms }: MasterRedisAuthRefusal): HealthFinding {
  const user = masterRedisUser(master);
  const { urgency, title, fix } =
    kind === 'password'
      ? ({
          urgency: 'soon',
          title: `Redis refuses the password of the master ${master}`,
          fix: `Check the master's password_file, and that the user ${user} exists and is enabled on every Redis. If the master works, someone else tried its name, and "ACL LOG" shows from where.`,
        } as const)
      : ({
          urgency: 'now',
          title: `Redis denies the requests of the master ${master}`,
          fix: `Restore the line for ${user} from its users.acl, and check the master's "username" and "master" options. "ACL LOG" shows what was denied.`,
        } as const);
  const detail = `This last happened at ${toIsoTime(at_ms)}, and the master has received no pillar since. ${fix} Then run "salt-run pillar.show_pillar MINION" on the master.`;
  return { check: LOCKED_OUT_PROBLEM.name, about: master, problem: { urgency, title, detail } };
}

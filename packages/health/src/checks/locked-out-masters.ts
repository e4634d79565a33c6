import {
  HEALTH_CHECKS,
  type HealthFinding,
  type MasterRedisAuthRefusal,
  masterRedisUser,
} from '@colonnade/contracts';
import { parseMasterHosts } from '@colonnade/estate-store';
import { toIsoTime } from '../estate/view-fields.ts';
import type { HealthEvidence } from './evidence.ts';

const { pastMs, servedMs } = HEALTH_CHECKS.locked_out.limits;
const { skewMs } = HEALTH_CHECKS.clock.limits;

/**
 * Finds the masters that Redis has refused since their last pillar. A master that is being served is never reported,
 * because the refusal could be anyone's attempt to use its name. One without a report is too new to be judged.
 */
export function checkLockedOutMasters({ fleet, vitals }: HealthEvidence): HealthFinding[] {
  if (!fleet?.canMergersReport) return [];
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
    // Another merger, with its own clock, may have served the master.
    return refusal.at_ms > (servedAtMs || seenAtMs) + skewMs ? toLockoutFinding(refusal) : [];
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
  return { check: 'locked_out', about: master, problem: { urgency, title, detail } };
}

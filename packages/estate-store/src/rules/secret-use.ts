import { hash } from 'node:crypto';
import type { SecretUseReport } from '@colonnade/contracts';
import { LIMITS } from '@colonnade/contracts/basics';
import type { ScopedLookup, SecretUseRow, UsedLookup } from '../records/secret-uses.ts';

const EXPIRY_MS = 7 * 86_400_000;

export const toLookupKey = ({ name, env, pillarenv }: ScopedLookup): string =>
  JSON.stringify([name, env, pillarenv]);

/** Returns the row after a report. Reports may be repeated, and arrive in any order. */
export function applySecretUseReport(
  row: SecretUseRow | undefined,
  report: SecretUseReport,
  { epoch, tick, nowMs }: { epoch: string; tick: number; nowMs: number },
): SecretUseRow {
  const { master, id, day, restart } = report;
  // A compile that began before the epoch did may have made lookups whose reports were lost.
  const completes = restart?.epoch === epoch && row?.epoch !== epoch;
  const earlier = row?.lookups ?? [];
  const kept = earlier.filter((lookup) => !hasExpired(lookup, row?.day ?? day, day));
  const byKey = new Map(kept.map((lookup) => [toLookupKey(lookup), lookup]));
  for (const current of completes ? restart.lookups : []) {
    const lookup = byKey.get(toLookupKey(current));
    if (lookup !== undefined) byKey.set(toLookupKey(current), { ...lookup, digest: current.digest });
  }
  for (const lookup of report.lookups) {
    const key = toLookupKey(lookup);
    byKey.set(key, { ...lookup, ...byKey.get(key), day });
  }
  const lookups = [...byKey.values()].slice(0, LIMITS.usedLookups);
  const next: SecretUseRow = {
    ...row,
    ...(completes && { epoch, baseDigest: restart.digest, previousDigest: restart.previous_digest }),
    master,
    id,
    names: [...new Set(lookups.map(({ name }) => name))],
    lookups,
    day: report.is_served ? day : (row?.day ?? day),
  };
  if (lookups.length === LIMITS.usedLookups) next.epoch = undefined;
  // The compiles since may all have been for another pillarenv. A refresh makes the minion drop the value or ask again.
  if (kept.length < earlier.length) {
    next.previousDigest = next.baseDigest;
    next.baseDigest = hash('sha256', `${next.baseDigest} ${day}`).slice(0, 32);
  }
  // A write between the lookup and its report may have been a rotation that skipped this minion. A repeated report
  // counts too, because pillar-api may have died before it noticed such a write.
  const isLate = (report.clock !== undefined || byKey.size > kept.length) && report.clock !== tick;
  const isRebased = completes && !restart.is_checked;
  const hasOverflowed = row?.epoch === epoch && next.epoch !== epoch;
  const mayChangeDigest = isLate || isRebased || hasOverflowed || kept.length < earlier.length;
  return mayChangeDigest ? markUnchecked(next, nowMs) : next;
}

/** The time always changes, so that an earlier request to hook-runner doesn't clear the mark. */
export function markUnchecked(row: SecretUseRow, nowMs: number): SecretUseRow {
  return { ...row, uncheckedAtMs: Math.max(nowMs, (row.uncheckedAtMs ?? 0) + 1) };
}

/** More lookups of the same compile may follow a report, so only a day that is over shows that one was left out. */
function hasExpired({ day }: UsedLookup, lastCompileDay: string, today: string): boolean {
  return today > lastCompileDay && Date.parse(lastCompileDay) - Date.parse(day) >= EXPIRY_MS;
}

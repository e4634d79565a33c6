import type { HealthFinding } from './findings.ts';

/** The checks that a full disk sets off in the services and servers that write to it. */
const EFFECTS = new Set(['storing', 'ready', 'outbox', 'failing', 'waiting', 'reader', 'minion_states']);

/** Keeps one problem for each file system, however many services write to it. */
export function mergeDiskFindings(findings: readonly HealthFinding[]): HealthFinding[] {
  return findings.flatMap((finding) => {
    const { disk, problem, about } = finding;
    if (disk === undefined || problem === undefined) return finding;
    const group = findings.filter(
      (other) => other.problem && other.disk?.host === disk.host && other.disk.totalBytes === disk.totalBytes,
    );
    if (group.length === 1) return finding;
    if (finding !== (group.find((other) => other.problem?.urgency === 'now') ?? group[0])) return [];
    return { ...finding, problem: { ...problem, title: problem.title.replace(about, disk.host) } };
  });
}

/** On several hosts, the same problems may come from another one. */
export function isEffectOfFullDisk(effect: HealthFinding, cause: HealthFinding): boolean {
  if (!cause.disk?.isOnlyHost || cause.problem?.urgency !== 'now' || effect.problem === undefined)
    return false;
  // hook-runner stops answering when it cannot renew its lease.
  if (effect.check === 'service') return effect.about === 'hook-runner';
  return EFFECTS.has(effect.check) && effect.part !== 'audit-webhook' && effect.part !== 'tls-rotator';
}

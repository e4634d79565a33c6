// Answers the question that `health` begins with: does Salt get pillars?
import { AUDIT_STREAM, type SaltAnswer } from '@colonnade/contracts';
import { mergeDiskFindings } from './condense-disks.ts';
import type { HealthEvidence } from './evidence.ts';
import type { HealthFinding } from './findings.ts';
import { findDoubt, listMasters, OVERDUE_MS, toUnknown } from './salt-doubts.ts';

type Evidence = Pick<HealthEvidence, 'vitals' | 'pinged' | 'missing' | 'fleet' | 'config'>;
/** A check, and optionally its subject. */
type Selector = readonly [check: string, about?: string];

const MERGER = 'pillar-merger';
/** A failing master that got a pillar this recently still gets some. */
const JUST_SERVED_MS = 30_000;
/** From here on, the stream has no room for another record. */
const FULL_AUDIT_SHARE = 0.999;

/** Every merge needs an audit record. */
const STOPS_ALL: readonly Selector[] = [
  ['provisioned', AUDIT_STREAM],
  ['storing', AUDIT_STREAM],
];
const STOPS_SOME: readonly Selector[] = [
  ['service', 'crypto-kms'],
  ['ready', 'crypto-kms'],
  ['installation', 'keyring'],
  ['installation', 'secrets'],
  ['service', 'Redis'],
  ['salt_box'],
  ['merges'],
  ['failed_minions'],
  ['unregistered'],
];
/** The checks whose subject is a master, and which stop it if they are urgent. The most telling come first. */
const MASTER_CHECKS = [
  'unregistered_master',
  'master_fault',
  'locked_out',
  'bridge_key',
  'master_setup',
  'master_reports',
];
/** The causes of failed merges, from the deepest to the mergers' own errors. */
const SERVER_CAUSES: readonly Selector[] = [
  ['corrupt_store'],
  ['disk'],
  ['installation'],
  ['service', 'NATS'],
  ...STOPS_ALL,
  ['stream', AUDIT_STREAM],
  ['service', 'The store'],
  ['service', MERGER],
  ['service', 'Redis'],
  ['service', 'crypto-kms'],
  ['ready', 'crypto-kms'],
  ['ready', 'trial merges'],
  ['ready', MERGER],
];
const NATS_ACTION =
  'If it does not recover within a few minutes, restart nats-server: "systemctl restart colonnade-nats".';

/** @param allFindings only those that the caller may see, because the answer quotes one */
export function buildSaltAnswer(evidence: Evidence, allFindings: readonly HealthFinding[]): SaltAnswer {
  const { fleet, vitals } = evidence;
  const findings = mergeDiskFindings(allFindings).filter(({ problem }) => problem !== undefined);
  const urgent = findings.filter(({ problem }) => problem?.urgency === 'now');
  const serverCause = findFirst(urgent, SERVER_CAUSES);
  const isAuditFull = (findFirst(urgent, [['stream', AUDIT_STREAM]])?.usedShare ?? 0) >= FULL_AUDIT_SHARE;
  if (!canAnyMergerWork(evidence) || findFirst(urgent, STOPS_ALL) || isAuditFull)
    return explain('no', serverCause ?? findings.find(({ part }) => part === MERGER || part === 'redis'));

  const stops = new Map<string, HealthFinding>();
  for (const finding of urgent) {
    const master = getStoppedMaster(finding);
    if (master !== undefined && !finding.sparesSomeMinions && !finding.mayBeIdle) stops.set(master, finding);
  }
  const [stoppedMaster] = stops.keys();
  const served = listMasters(fleet).filter(({ id, contactMs, servedMs }) =>
    stops.has(id) ? servedMs < JUST_SERVED_MS : contactMs < OVERDUE_MS,
  );
  if (stoppedMaster !== undefined) {
    const ownCause = findFirst(
      findings.filter(
        ({ sparesSomeMinions, check, problem }) =>
          !sparesSomeMinions && (problem?.urgency === 'now' || check === 'locked_out'),
      ),
      MASTER_CHECKS.map((check) => [check, stoppedMaster]),
    );
    return explain(served.length > 0 ? 'partly' : 'no', ownCause ?? serverCause ?? stops.get(stoppedMaster));
  }
  if (fleet?.masters.length === 0)
    return toUnknown('No master is registered', 'Connect one, as docs/salt/salt-master.md describes.');
  const partialCause = findPartialCause(evidence, urgent);
  if (partialCause !== undefined)
    return explain(hasEveryMinionFailed(evidence) ? 'no' : 'partly', partialCause);

  if (fleet === undefined || !vitals.some(({ service }) => service === MERGER))
    return explain('unknown', serverCause ?? findFirst(findings, [['unknown']]));
  const doubt = findDoubt(fleet, evidence.config.isRehearsal, served.length > 0);
  // Without the store, even a master that works seems to be silent.
  const storeCause = doubt && findFirst(urgent, [['failing', 'store pillar-api']]);
  if (storeCause !== undefined) return explain('unknown', serverCause ?? storeCause);
  const unproven =
    findings.find(({ isLatestOutcome }) => isLatestOutcome) ?? findFirst(findings, [['silent_master']]);
  return doubt ?? (unproven ? explain('unknown', unproven) : { gets_pillars: 'yes' });
}

function findPartialCause({ vitals }: Evidence, urgent: readonly HealthFinding[]): HealthFinding | undefined {
  if (vitals.some(({ service, is_store_corrupt }) => service === MERGER && is_store_corrupt))
    return findFirst(urgent, SERVER_CAUSES);
  const isSaltBoxServed = vitals.some(
    (merger) => merger.uses_salt_box && merger.salt_box_fault === undefined,
  );
  return (
    findFirst(urgent, isSaltBoxServed ? STOPS_SOME : [...STOPS_SOME, ['service', "Salt.Box's Redis"]]) ??
    urgent.find(({ sparesSomeMinions }) => sparesSomeMinions)
  );
}

function hasEveryMinionFailed({ fleet }: Evidence): boolean {
  const total = fleet?.sizes.values().reduce((sum, size) => sum + size, 0) ?? 0;
  return total > 0 && fleet?.counts.failed === total;
}

/** A merger that answers pings but sent no report may work. */
function canAnyMergerWork({ vitals, pinged, missing }: Evidence): boolean {
  if (missing.includes('nats')) return false;
  const mergers = vitals.filter(({ service }) => service === MERGER);
  const failing = mergers.filter(
    ({ merge_fault, bridge_fault, uses_salt_box, salt_box_fault }) =>
      merge_fault !== undefined ||
      (bridge_fault !== undefined && (!uses_salt_box || salt_box_fault !== undefined)),
  );
  return failing.length < Math.max(mergers.length, pinged.filter((name) => name === MERGER).length);
}

function getStoppedMaster({ check, about }: HealthFinding): string | undefined {
  if (check === 'failing') return /^merges (.+)/u.exec(about)?.[1];
  return MASTER_CHECKS.includes(check) ? about : undefined;
}

function findFirst(
  findings: readonly HealthFinding[],
  selectors: readonly Selector[],
): HealthFinding | undefined {
  return selectors
    .map(([check, about]) =>
      findings.find((finding) => finding.check === check && (about ?? finding.about) === finding.about),
    )
    .find((finding) => finding !== undefined);
}

function explain(answer: SaltAnswer['gets_pillars'], finding: HealthFinding | undefined): SaltAnswer {
  if (finding?.problem === undefined)
    return {
      gets_pillars: answer,
      cause: 'The mergers cannot be checked',
      action: 'Run "colonnade status".',
    };
  const { check, about, action, problem } = finding;
  const isNats = check === 'service' && about === 'NATS';
  return {
    gets_pillars: answer,
    cause: problem.title,
    action: isNats ? NATS_ACTION : (action ?? problem.detail),
  };
}

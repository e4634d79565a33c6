// Answers the question that `health` begins with: does Salt get pillars?
import { AUDIT_STREAM, type SaltAnswer, toIsoTime } from '@colonnade/contracts';
import { parseMasterHosts } from '@colonnade/estate-store/master-hosts';
import { MASTER_REPORTS_PROBLEM } from './checks/master-reports.ts';
import { PROMOTE_ADVICE } from './checks/rehearsal.ts';
import { mergeDiskFindings } from './condense-disks.ts';
import type { FleetEvidence, HealthEvidence } from './evidence.ts';
import type { HealthFinding } from './findings.ts';

type Evidence = Pick<HealthEvidence, 'vitals' | 'pinged' | 'missing' | 'fleet' | 'config'>;
/** A check, and optionally its subject. */
type Selector = readonly [check: string, about?: string];

const MERGER = 'pillar-merger';
/** Two reports have been missed by then. */
const OVERDUE_MS = MASTER_REPORTS_PROBLEM.limits.restoredMs;
/** A failing master that got a pillar this recently still gets some. */
const JUST_SERVED_MS = 30_000;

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
/** What makes merges fail, from the deepest cause to the mergers' own errors. */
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
const CHECK_MASTER_ACTION = 'Run "salt-run colonnade.check" on the master.';

const toUnknown = (cause: string, action: string): SaltAnswer => ({ gets_pillars: 'unknown', cause, action });

/** @param allFindings only those that the caller may see, because the answer quotes one */
export function judgeSalt(evidence: Evidence, allFindings: readonly HealthFinding[]): SaltAnswer {
  const { fleet, vitals } = evidence;
  const findings = mergeDiskFindings(allFindings).filter(({ problem }) => problem !== undefined);
  const urgent = findings.filter(({ problem }) => problem?.urgency === 'now');
  const serverCause = findFirst(urgent, SERVER_CAUSES);
  if (!canAnyMergerWork(evidence) || findFirst(urgent, STOPS_ALL))
    return explain('no', serverCause ?? findings.find(({ part }) => part === MERGER || part === 'redis'));

  const stops = new Map<string, HealthFinding>();
  for (const finding of urgent) {
    const master = getStoppedMaster(finding);
    if (master !== undefined && !finding.sparesSomeMinions) stops.set(master, finding);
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
  const hasMergerMetCorruption = vitals.some(
    (report) => report.service === MERGER && report.is_store_corrupt,
  );
  const partialCause = hasMergerMetCorruption
    ? serverCause
    : (findFirst(urgent, STOPS_SOME) ?? urgent.find(({ sparesSomeMinions }) => sparesSomeMinions));
  if (partialCause !== undefined) return explain('partly', partialCause);

  if (fleet === undefined || !vitals.some(({ service }) => service === MERGER))
    return explain('unknown', serverCause ?? findFirst(findings, [['unknown']]));
  const idleMaster = findFirst(findings, [['silent_master']]);
  return (
    findDoubt(fleet, evidence, served.length > 0) ??
    (idleMaster ? explain('unknown', idleMaster) : { gets_pillars: 'yes' })
  );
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

/** Lists how long ago each master got a pillar, and how long ago it got one or sent a report. */
function listMasters(fleet: FleetEvidence | undefined) {
  return (fleet?.masters ?? []).map((id, index) => {
    const report = fleet?.reports[index];
    const getAgeMs = (atMs: number | undefined) =>
      atMs === undefined ? Infinity : Math.abs((fleet?.nowMs ?? 0) - atMs);
    const [lastReport] = parseMasterHosts(report).hosts;
    const servedMs = getAgeMs(report?.servedAtMs);
    const contactMs = Math.min(servedMs, getAgeMs(lastReport?.isRestored ? undefined : lastReport?.atMs));
    return { id, servedMs, contactMs, lastReport };
  });
}

/** Explains why working mergers are not enough for a yes. */
function findDoubt(fleet: FleetEvidence, { config }: Evidence, isConfirmed: boolean): SaltAnswer | undefined {
  if (config.isRehearsal)
    return isConfirmed
      ? undefined
      : toUnknown(
          'Merges work, but this is a rehearsal, which no master uses',
          `${PROMOTE_ADVICE} Otherwise, connect a test master.`,
        );
  const overdue = listMasters(fleet).find(
    ({ lastReport, contactMs }) => lastReport && contactMs >= OVERDUE_MS,
  );
  if (overdue?.lastReport !== undefined)
    return toUnknown(
      `The master ${overdue.id} has not reported since ${toIsoTime(overdue.lastReport.atMs)}`,
      CHECK_MASTER_ACTION,
    );
  if (isConfirmed) return undefined;
  return toUnknown(
    'Merges work, but no master has reported or received a pillar in the last few minutes',
    'Check that the colonnade engine runs on the master, with "salt-run colonnade.check".',
  );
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

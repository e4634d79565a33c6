import { formatShortList } from '@colonnade/contracts/short-list';
import type { RolloutResult } from './nodes/plan-node.ts';
import type { SourceCheckName } from './rules/certificates.ts';
import { type SyncResult, TARGET_OUTCOMES, type TargetOutcomeCounts } from './secrets/sync.ts';
import { evaluateServed, evaluateWrongCertificateTimeout } from './served/served-condition.ts';
import type { SourceResult } from './source.ts';
import type { IngressTlsSpec } from './spec.ts';
import type { ConditionType, ConditionVerdict, IngressTlsStatus, ServedCertificateStatus } from './status.ts';

/** The results of one pass. Stages that the pass did not reach are absent. */
export type ReconcileResult = {
  refused?: { reason: string; message: string };
  paused?: boolean;
  source?: SourceResult;
  nodes?: RolloutResult;
  secrets?: SyncResult;
  verify?: IngressTlsSpec['verify'];
  served?: ServedCertificateStatus | undefined;
  /** The reason the Secrets could not be listed. */
  denied?: string;
  trust?: { fingerprint: string; servedSince: string; dropOldAt?: string; requeueMs?: number };
  /** The delay before the next pass. */
  requeueMs?: number | undefined;
};

type Verdicts = Record<ConditionType, ConditionVerdict>;

/** Computes the status and conditions after a pass. Fields that the pass did not reach keep their old values. */
export function computeStatus(
  before: IngressTlsStatus,
  passResult: ReconcileResult,
): { fields: IngressTlsStatus; verdicts: Verdicts } {
  const { refused, source, nodes, secrets, trust, verify, served = before.served } = passResult;
  const facts = source?.ok ? source.source.facts : undefined;
  const isNew = facts !== undefined && facts.leafFingerprint !== before.source?.fingerprint;
  // Reset the counts, because no Secret has been written yet for a source that is new or held back.
  const shouldResetCounts = isNew || source?.ok === false;
  const previousCounts = shouldResetCounts ? undefined : before.targets;
  const fields: IngressTlsStatus = {
    ...pick(before, ['source', 'targets', 'failures', 'nodes', 'trust']),
    ...(facts === undefined
      ? {}
      : {
          source: { fingerprint: facts.leafFingerprint, notAfter: new Date(facts.notAfterMs).toISOString() },
        }),
    ...(shouldResetCounts && before.targets !== undefined ? { targets: NO_TARGETS, failures: [] } : {}),
    ...(secrets === undefined
      ? {}
      : { targets: addCounts(previousCounts, secrets.counts), failures: secrets.failures }),
    ...(nodes === undefined ? {} : { nodes: nodes.nodes }),
    ...(nodes?.stopped === undefined ? {} : { stopped: nodes.stopped }),
  };
  if (trust !== undefined) {
    const { requeueMs: _, ...trustFields } = trust;
    fields.trust = trustFields;
  }
  if (refused === undefined && nodes === undefined && source !== undefined) delete fields.nodes;
  if (served !== undefined && verify?.enabled !== false) fields.served = served;
  const servedCondition = evaluateServed(fields);
  const synced = evaluateSecretsSynced(passResult);
  const rotated = evaluateNodesRotated(passResult);
  return {
    fields,
    verdicts: {
      Ready: evaluateReady(passResult, synced, rotated),
      SecretsSynced: synced,
      APIServersRotated: rotated,
      Degraded: evaluateDegraded(
        passResult,
        verify && evaluateWrongCertificateTimeout(before, servedCondition, verify.graceSeconds),
      ),
      Served: servedCondition,
    },
  };
}

const NO_TARGETS = Object.fromEntries(TARGET_OUTCOMES.map((name) => [name, 0])) as TargetOutcomeCounts;

/**
 * Combines the counts of two passes over the same source. A Secret that the earlier pass wrote still counts as written,
 * even though this pass finds it unchanged.
 */
function addCounts(
  earlier: TargetOutcomeCounts = NO_TARGETS,
  pass: TargetOutcomeCounts,
): TargetOutcomeCounts {
  const created = Math.min(earlier.created, pass.unchanged);
  const updated = Math.min(earlier.updated, pass.unchanged - created);
  const unchanged = pass.unchanged - created - updated;
  return { ...pass, created: pass.created + created, updated: pass.updated + updated, unchanged };
}

function pick(status: IngressTlsStatus, keys: readonly (keyof IngressTlsStatus)[]): IngressTlsStatus {
  return Object.fromEntries(keys.filter((key) => status[key] !== undefined).map((key) => [key, status[key]]));
}

function evaluateSecretsSynced({
  refused,
  paused,
  source,
  nodes,
  secrets,
  denied,
}: ReconcileResult): ConditionVerdict {
  if (refused !== undefined) return { status: 'False', ...refused };
  if (source !== undefined && !source.ok)
    return { status: 'False', reason: source.reason, message: source.message };
  if (paused) return { status: 'Unknown', reason: 'Paused' };
  if (denied !== undefined) return { status: 'False', reason: 'NotPermitted', message: denied };
  if (secrets === undefined) {
    const waitMessage =
      nodes?.state === 'stopped' ? 'the CA rollout has stopped' : 'the nodes have to trust the new CA first';
    return { status: 'False', reason: 'WaitingForNodes', message: waitMessage };
  }
  const { failed, contested, conflict } = secrets.counts;
  const [firstFailure] = secrets.failures;
  const message = firstFailure === undefined ? '' : `${firstFailure.namespace}: ${firstFailure.reason}`;
  if (secrets.needsConfirmation) return { status: 'False', reason: 'SourceUnconfirmed', message };
  if (failed > 0) return { status: 'False', reason: 'TargetsFailed', message };
  if (contested > 0) return { status: 'False', reason: 'Contested', message };
  if (conflict > 0) return { status: 'False', reason: 'Conflict', message };
  return { status: 'True', reason: 'Synced' };
}

function evaluateNodesRotated({ refused, source, nodes, paused }: ReconcileResult): ConditionVerdict {
  if (refused !== undefined) return { status: 'Unknown', ...refused };
  if (nodes !== undefined) {
    const { state, reason, message } = nodes;
    return { status: state === 'done' ? 'True' : 'False', reason, message };
  }
  if (source !== undefined && !source.ok)
    return { status: 'Unknown', reason: source.reason, message: source.message };
  return { status: paused ? 'Unknown' : 'True', reason: paused ? 'Paused' : 'NotAskedFor' };
}

function evaluateReady(
  { paused }: ReconcileResult,
  synced: ConditionVerdict,
  rotated: ConditionVerdict,
): ConditionVerdict {
  if (paused) return { status: 'False', reason: 'Paused' };
  const unmet = [rotated, synced].find(({ status }) => status !== 'True');
  if (unmet === undefined) return { status: 'True', reason: 'Rotated' };
  return { ...unmet, status: 'False' };
}

/** `Degraded` marks problems that need an operator, as opposed to those that only need time. */
function evaluateDegraded(
  { refused, source, nodes, secrets, denied }: ReconcileResult,
  overdueVerdict: ConditionVerdict | undefined,
): ConditionVerdict {
  if (refused !== undefined) return { status: 'True', ...refused };
  if (source !== undefined && !source.ok && (source.validAtMs === undefined || source.leavesGap))
    return { status: 'True', reason: source.reason, message: source.message };
  if (nodes?.state === 'stopped') return { status: 'True', reason: nodes.reason, message: nodes.message };
  if (nodes?.obstacle !== undefined) return { status: 'True', ...nodes.obstacle };
  if (denied !== undefined) return { status: 'True', reason: 'NotPermitted', message: denied };
  const counts = secrets?.counts;
  if (counts !== undefined && counts.failed + counts.contested + counts.conflict > 0)
    return {
      status: 'True',
      reason: secrets?.needsConfirmation ? 'SourceUnconfirmed' : 'TargetsNotEqual',
      message: `${secrets?.failures[0]?.namespace}: ${secrets?.failures[0]?.reason}`,
    };
  if (overdueVerdict !== undefined) return overdueVerdict;
  if (source?.ok && source.source.facts.stages.warnAtMs <= Date.now())
    return {
      status: 'True',
      reason: 'ExpiresSoon',
      message: `one of the source's certificates expires at ${new Date(source.source.facts.notAfterMs).toISOString()}`,
    };
  return findWarning(source, secrets) ?? { status: 'False', reason: 'AsExpected' };
}

const WARNING_REASONS: Partial<Record<SourceCheckName, string>> = {
  chain: 'ChainIncomplete',
  encoding: 'ChainMalformed',
};

/** Finds a problem that does not stop the rotation but breaks some clients. */
function findWarning(
  source: ReconcileResult['source'],
  secrets: ReconcileResult['secrets'],
): ConditionVerdict | undefined {
  const [warning] = source?.ok ? source.source.facts.warnings : [];
  if (warning !== undefined) {
    const reason = WARNING_REASONS[warning.check] ?? 'CABundleExpired';
    return { status: 'True', reason, message: warning.reason };
  }
  const outdated = secrets?.outdatedCa ?? [];
  if (outdated.length > 0) {
    const namespaces = formatShortList(outdated, 1);
    const message = `${namespaces}: the Secret's own ca.crt is not rotated, and does not trust the new certificate`;
    return { status: 'True', reason: 'TargetCAOutdated', message };
  }
  const [nonTlsTarget] = secrets?.nonTlsTargets ?? [];
  if (nonTlsTarget === undefined) return undefined;
  const message = `${nonTlsTarget.namespace}: the Secret has the type ${nonTlsTarget.type}, which some ingress controllers ignore: delete it, and create it as kubernetes.io/tls`;
  return { status: 'True', reason: 'OtherSecretType', message };
}

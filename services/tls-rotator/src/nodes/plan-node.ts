import type { TlsRotationStep } from '@colonnade/contracts';
import { RETRY_ANNOTATION } from '../kube/client.ts';
import { readIssuerCa, replaceIssuerCa } from '../rules/auth-config.ts';
import { removeUnparsableCertificates } from '../rules/ca-bundles.ts';
import { sha256Hex } from '../rules/certificates.ts';
import type { NodeFacts, NodeJournal } from '../rules/node-facts.ts';
import type { NodePlan } from '../rules/node-state-machine.ts';
import { buildNodeCaBundle, type CaRetentionInput } from '../rules/rollout.ts';
import type { TlsSource } from '../source.ts';
import { getCaFilePath, type IngressTls, type OidcSpec, type RotationRefusal } from '../spec.ts';
import type { IngressTlsStatus, NodeStatus } from '../status.ts';

export type RolloutJob = {
  ingress: IngressTls;
  oidc: OidcSpec;
  /** Undefined if there is no usable source. Work in progress is still finished. */
  source: TlsSource | undefined;
  /** When all Secrets were first seen to hold this source, in epoch milliseconds. */
  servedSinceMs: number | undefined;
  /**
   * Finishes work in progress without starting another node, for example while the IngressTLS is paused or being
   * deleted.
   */
  finishOnly: boolean;
  status: IngressTlsStatus;
  /** Receives progress updates while a node is being changed. It must not throw. */
  onProgress: (result: RolloutResult) => Promise<void>;
  /** Whether the source or spec has changed since this job started. */
  isOutdated: () => boolean;
  /** Aborted when the rotator stops. The next leader continues the work. */
  stop: AbortSignal;
};

export type RolloutPlanJob = Pick<RolloutJob, 'ingress' | 'oidc' | 'source' | 'servedSinceMs' | 'status'> &
  Partial<Pick<RolloutJob, 'finishOnly'>>;

export type RolloutResult = {
  /** `done` means that every node's API server is running with the source's CA. */
  state: 'done' | 'working' | 'stopped';
  reason: string;
  message: string;
  nodes: readonly NodeStatus[];
  stopped?: NonNullable<IngressTlsStatus['stopped']>;
  /** A problem that an operator must fix. The rollout then resumes on its own. */
  obstacle?: RotationRefusal;
  /** Whether any node still has work in progress. */
  unfinished: boolean;
  /** The delay before the next check. */
  requeueMs?: number;
};

export function buildDoneResult(nodes: readonly NodeStatus[]): RolloutResult {
  return { state: 'done', reason: 'Rotated', message: '', nodes, unfinished: false };
}

/** The planned step for one node. `done` means that the node needs no change. */
export type NodeStep = { name: string; does: TlsRotationStep['does'] | 'done'; why: string };

/** Rolls out the trusted CAs to the nodes, one at a time. */
export type NodeRoller = AsyncDisposable & {
  /**
   * Inspects every node, then works on one until it is done or has to wait. Once that node's API server starts shutting
   * down, only the node itself is contacted, because that server may be the one serving the cluster's API.
   */
  roll(job: RolloutJob): Promise<RolloutResult>;
  /**
   * Lists what `roll` would do, in order, without changing anything. It inspects the nodes over separate connections.
   * @throws ColonnadeError such as `forbidden` or `not_found` if no node can be inspected
   */
  plan(job: RolloutPlanJob): Promise<{ steps: readonly NodeStep[]; stopped: RolloutResult['stopped'] }>;
  forget(uid: string): void;
};

/** Collects the facts that determine when old CAs are dropped. `source` is the source's CA bundle. */
export function buildCaRetentionInput(
  { oidc, servedSinceMs }: Pick<RolloutJob, 'oidc' | 'servedSinceMs'>,
  source: string,
): CaRetentionInput {
  return { source, servedSinceMs, dropAfterMs: oidc.dropOldCAAfterSeconds * 1000, nowMs: Date.now() };
}

/** The inspection results that a node's plan depends on. */
export type NodePlanInput = {
  currentText: string;
  /** The CAs to keep trusting in addition to the new ones. */
  trusted: string;
  facts: NodeFacts;
  ready: boolean;
  /** The SHA-256 of the API server's loaded configuration, or undefined if it reports none. */
  loaded: string | undefined;
  /** The file that work started with, if the spec now names a different one. */
  originalFile: string | undefined;
};

/**
 * Computes a node's desired state. If there is no source, the spec now names a different file, or new work is not
 * allowed, the plan only finishes the work in progress.
 * @throws ColonnadeError `unprocessable` if the node's authentication configuration cannot be changed
 */
export function planNode(job: RolloutPlanJob, snapshot: NodePlanInput): NodePlan & { bundle: string } {
  const { currentText, trusted, facts, originalFile } = snapshot;
  const { oidc, source } = job;
  const basePlan = {
    ...computeAttemptIds(job),
    ...buildPlanSettings(oidc, originalFile === undefined ? undefined : facts.journal),
  };
  const bundle = source?.facts.caBundle;
  const shouldOnlyFinish =
    originalFile !== undefined || (job.finishOnly === true && facts.journal !== undefined);
  if (bundle === undefined || shouldOnlyFinish) {
    const target = facts.journal?.target ?? facts.ca?.hash ?? '';
    return { ...basePlan, target, keyTarget: undefined, bundle: currentText };
  }
  const trust = buildCaRetentionInput(job, bundle);
  // Older Kubernetes releases parse more, and the ingress may still depend on such a CA. Once work has started, the
  // API server may be down, so the journal tells what was decided.
  const unfilteredText = buildFileText(oidc, trust, trusted, (existingBundle) => existingBundle);
  const isParsable =
    facts.journal === undefined
      ? hasLoadedFile(snapshot)
      : facts.journal.target === sha256Hex(unfilteredText);
  const text = isParsable
    ? unfilteredText
    : buildFileText(oidc, trust, trusted, removeUnparsableCertificates);
  return {
    ...basePlan,
    target: sha256Hex(text),
    keyTarget: source?.caKey === undefined ? undefined : sha256Hex(source.caKey),
    bundle: text,
  };
}

/** Whether the API server works with the node's file as it is now, which proves that it can parse every CA in it. */
function hasLoadedFile({ ready, loaded, facts: { ca, processes } }: NodePlanInput): boolean {
  if (!ready || ca === undefined) return false;
  if (loaded !== undefined) return loaded === ca.hash;
  return (
    processes.length > 0 && processes.every(({ ageMs, unread }) => unread === undefined && ageMs < ca.ageMs)
  );
}

/** Nodes remember attempts, so include the UID to tell a recreated object from its predecessor. */
function computeAttemptIds(job: RolloutPlanJob): Pick<NodePlan, 'attempt' | 'stoppedAttempt'> {
  const toAttemptId = (signature: string) =>
    sha256Hex(`${job.ingress.metadata.uid} ${signature}`).slice(0, 16);
  const { stopped } = job.status;
  return {
    attempt: toAttemptId(computeStoppedRolloutKey(job)),
    stoppedAttempt: stopped && toAttemptId(stopped.for),
  };
}

function buildPlanSettings(
  oidc: OidcSpec,
  journal: NodeJournal | undefined,
): Omit<NodePlan, 'attempt' | 'target' | 'keyTarget'> {
  const { restart, reload } = oidc;
  const usesReload = journal === undefined ? reload.enabled : journal.apply === 'reload';
  return {
    minWaitMs: restart.minimumWaitSeconds * 1000,
    goneTimeoutMs: restart.stopTimeoutSeconds * 1000,
    readyTimeoutMs: restart.readyTimeoutSeconds * 1000,
    file: journal?.file ?? getCaFilePath(oidc),
    reload: usesReload
      ? { timeoutMs: reload.timeoutSeconds * 1000, otherwiseRestart: reload.restartWithoutMetric }
      : undefined,
  };
}

/**
 * Returns the new contents of the node's file: a bundle, or a configuration that embeds it. A file that needs no change
 * is returned as is.
 * @param filterBundle returns the part of the node's bundle that may stay
 */
function buildFileText(
  { reload }: OidcSpec,
  trust: CaRetentionInput,
  currentText: string,
  filterBundle: (bundle: string) => string,
): string {
  if (!reload.enabled) return buildNodeCaBundle(trust, filterBundle(currentText)).text;
  const { issuerURL = '' } = reload;
  const currentCa = readIssuerCa(currentText, issuerURL);
  const { text } = buildNodeCaBundle(trust, filterBundle(currentCa));
  return text === currentCa ? currentText : replaceIssuerCa(currentText, issuerURL, text);
}

/** Combines the two things that restart a stopped rollout: the spec's generation and the retry annotation. */
export function getRetryKey({ metadata }: RolloutJob['ingress']): string {
  return `${metadata.generation} ${metadata.annotations?.[RETRY_ANNOTATION] ?? ''}`;
}

/**
 * Identifies the CA bundle, spec and retry annotation of a stopped rollout. No work starts on a node until this value
 * changes.
 */
export function computeStoppedRolloutKey({
  source,
  ingress,
}: Pick<RolloutJob, 'source' | 'ingress'>): string {
  return `${sha256Hex(source?.facts.caBundle ?? '').slice(0, 16)} ${getRetryKey(ingress)}`;
}

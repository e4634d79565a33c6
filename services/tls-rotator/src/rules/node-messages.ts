// The lasting messages of a stopped rollout. Each says what failed, which CA the node has, and where to look.

import { formatShortList } from '@colonnade/contracts/short-list';
import { getNodeCaHash, type NodeFacts, type NodeJournal, type StepFailure } from './node-facts.ts';

export const NO_SYSTEMD_OR_CRON_MESSAGE =
  'it has neither systemd nor cron, so nothing would restore the manifest after a reboot. Install cron';
export const NO_CONFIG_HASH_MESSAGE =
  'its API server does not report the hash of its authentication configuration. Either it is older than Kubernetes 1.34, it runs without --authentication-config, or tls-rotator is not allowed to read /metrics. Set reload.restartWithoutMetric to restart it instead';
export const NO_MANIFEST_MESSAGE =
  'the manifest of kube-apiserver is neither in its folder nor parked. Put it back, or correct restart.manifestPath';

const CONTAINER_LOGS = '/var/log/pods/*/kube-apiserver';

/** @returns undefined if no other file defines the API server's pod */
export function describeDuplicateManifests({ rivals = [] }: NodeFacts): string | undefined {
  if (rivals.length === 0) return undefined;
  const verb = rivals.length === 1 ? 'defines' : 'define';
  const pronoun = rivals.length === 1 ? 'it' : 'them';
  return `${formatShortList(rivals, 3)} ${verb} the same pod as the manifest, so the kubelet may run ${pronoun} instead. Move ${pronoun} out of that folder on one node at a time, and wait for the API server, because the kubelet may restart it`;
}

/** Adds the state that the node was left in to the description of a problem. */
export function appendNodeState(problem: string, facts: NodeFacts): string {
  const { journal, manifest } = facts;
  const parked = 'The manifest is still parked in colonnade-tls, next to its own folder';
  const ca = journal === undefined ? 'The CA on the node was not changed' : describeCa(facts, journal);
  return joinSentences(problem, ca, manifest.where === 'parked' ? parked : undefined);
}

/** Describes a rollback in progress. While the only API server is down, this reaches nothing but the log. */
export function describeRollingBack({ step, output }: StepFailure): string {
  const advice = `If the API server stays down, see its log in ${CONTAINER_LOGS} on the node`;
  return joinSentences(
    `${step}: ${output}`,
    'The old CA is being restored',
    step === 'start' ? advice : undefined,
  );
}

/** Describes a rollback that ended with a ready API server. */
export function describeRolledBack(facts: NodeFacts, journal: NodeJournal): StepFailure {
  const { step, output } = journal.failure ?? { step: 'start', output: 'the rotation failed' };
  const state = `${describeCa(facts, journal)}, and the API server is ready`;
  return { step, output: joinSentences(output, state, getDebugHint(step, facts.savedLog)) };
}

/** Describes a rollback that did not bring the API server back. */
export function describeFailedRollback(
  facts: NodeFacts,
  journal: NodeJournal,
  { step, output }: StepFailure,
): StepFailure {
  const originalFailure = journal.failure;
  const history =
    originalFailure === undefined ? '' : `; before that: ${originalFailure.step}: ${originalFailure.output}`;
  const problem = `${output}, even with the old CA${history}`;
  // The name of the current log changes with every crash, and each new message would cause an Event.
  const logs = facts.logs?.length ? CONTAINER_LOGS : undefined;
  return { step, output: joinSentences(problem, describeCa(facts, journal), getDebugHint(step, logs)) };
}

function describeCa(facts: NodeFacts, { phase, previous, target }: NodeJournal): string {
  const currentHash = getNodeCaHash(facts);
  if (currentHash === previous)
    return phase === 'back' ? 'The old CA was restored' : 'The old CA is in place';
  return currentHash === target
    ? 'The new CA is still in place'
    : 'The node has neither the old nor the new CA file';
}

function getDebugHint(step: string, log: string | undefined): string | undefined {
  if (step === 'stop') return 'Check that the kubelet is running on the node (systemctl status kubelet)';
  // A refusal already names the file or the flag.
  if (step === 'look') return undefined;
  return log === undefined
    ? "See the API server's log and journalctl -u kubelet on the node"
    : `See the API server's log in ${log} on the node`;
}

function joinSentences(...sentences: readonly (string | undefined)[]): string {
  return sentences.filter((sentence) => sentence !== undefined).join('. ');
}

import { hasAllCertificates, joinBundles } from './ca-bundles.ts';
import { sha256Hex } from './certificates.ts';

export type NodeRolloutState = {
  name: string;
  /** Whether the node's own API server is ready. */
  ready: boolean;
  /** Whether the node could not be inspected over SSH. */
  unreachable: boolean;
  /** Whether the node has work in progress. */
  unfinished: boolean;
  /** Whether the node has the desired files and is running with them. */
  done: boolean;
};

/**
 * Picks the node to work on: one with work in progress, or else the first that is not done.
 * @returns undefined if every node is done or unreachable
 */
export function pickNextNode(nodes: readonly NodeRolloutState[]): NodeRolloutState | undefined {
  return nodes.find((node) => node.unfinished) ?? nodes.find((node) => !node.done && !node.unreachable);
}

const ONLY_NODE_MESSAGE = 'it is the only node: its restart needs restart.allowDowntime';

/**
 * Explains why a node's API server must not be stopped now. All other API servers have to be ready first.
 * @returns undefined if it may be stopped
 */
export function findRestartBlocker(
  name: string,
  nodes: readonly Pick<NodeRolloutState, 'name' | 'ready'>[],
  allowDowntime: boolean,
): string | undefined {
  const others = nodes.filter((node) => node.name !== name);
  if (others.length === 0) return allowDowntime ? undefined : ONLY_NODE_MESSAGE;
  const downNodes = others.filter((node) => !node.ready).map((node) => node.name);
  if (downNodes.length === 0) return undefined;
  return `waiting for the API server of ${downNodes.join(', ')}`;
}

/** The contents that a node's file should have in this pass, and their hash. */
type NodeBundle = { text: string; hash: string };

export type CaRetentionInput = {
  /** The source's CA bundle. */
  source: string;
  /** When every Secret was first seen to hold the source's certificate, or undefined if that has not happened yet. */
  servedSinceMs: number | undefined;
  /** How long old CAs remain trusted after `servedSinceMs`. */
  dropAfterMs: number;
  nowMs: number;
};

/** Whether old CAs can be dropped, because the ingress has served only certificates from the new CA for long enough. */
export function canDropOldCas(facts: CaRetentionInput): boolean {
  return facts.servedSinceMs !== undefined && facts.nowMs - facts.servedSinceMs >= facts.dropAfterMs;
}

/**
 * Builds a node's bundle. The new CA is first added to those that the node already trusts, and the old ones are dropped
 * only long after the Secrets have changed. That way, the API server always trusts the certificate that the ingress
 * serves.
 * @param currentBundle the node's current file, or an empty string if it has none
 */
export function buildNodeCaBundle(facts: CaRetentionInput, currentBundle: string): NodeBundle {
  const text = canDropOldCas(facts)
    ? buildFinalBundle(facts.source, currentBundle)
    : buildTransitionBundle(facts.source, currentBundle);
  return { text, hash: sha256Hex(text) };
}

/** A file that already trusts the new CA is left unchanged, because any edit would cost a restart. */
function buildTransitionBundle(source: string, currentBundle: string): string {
  return hasAllCertificates(currentBundle, source) ? currentBundle : joinBundles(source, currentBundle);
}

function buildFinalBundle(source: string, currentBundle: string): string {
  const isSame = hasAllCertificates(currentBundle, source) && hasAllCertificates(source, currentBundle);
  return isSame ? currentBundle : joinBundles(source, '');
}

/** Returns when the old CAs will be dropped, in epoch milliseconds, or undefined if no drop is scheduled. */
export function getOldCaDropTimeMs(facts: CaRetentionInput): number | undefined {
  return facts.servedSinceMs === undefined || canDropOldCas(facts)
    ? undefined
    : facts.servedSinceMs + facts.dropAfterMs;
}

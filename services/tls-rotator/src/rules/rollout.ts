import { bundleHolds, hashOf, joinBundles } from './certificates.ts';

/** One node of a rollout as far as it is known. */
export type NodeView = {
  name: string;
  /** Answers on its own port. */
  ready: boolean;
  /** Cannot be looked at: no SSH. */
  unreachable: boolean;
  /** Work on it was begun and not ended. */
  unfinished: boolean;
  /** Has everything it is to have, and runs with it. */
  done: boolean;
};

/**
 * The one node to work on: an unfinished one before all others, else the first that lacks something.
 * @returns undefined: nothing is to be done, or what is to be done cannot be reached
 */
export function pickNode(nodes: readonly NodeView[]): NodeView | undefined {
  return nodes.find((n) => n.unfinished) ?? nodes.find((n) => !n.done && !n.unreachable);
}

export const ONLY_NODE = 'it is the only node: its restart needs restart.allowDowntime';

/**
 * Why the API server of a node must not go down now: every other one has to be ready.
 * @returns undefined: it may
 */
export function gateFor(
  name: string,
  nodes: readonly Pick<NodeView, 'name' | 'ready'>[],
  allowDowntime: boolean,
): string | undefined {
  const others = nodes.filter((n) => n.name !== name);
  if (others.length === 0) return allowDowntime ? undefined : ONLY_NODE;
  const down = others.filter((n) => !n.ready).map((n) => n.name);
  if (down.length === 0) return undefined;
  return `waiting for the API server of ${down.join(', ')}`;
}

/** What a node's file has to hold in this pass, and whether that is the last one. */
type NodeBundle = { text: string; hash: string };

export type TrustFacts = {
  /** The CA bundle of the source. */
  source: string;
  /** When every Secret was first seen to hold the source's certificate; undefined: not yet. */
  servedSinceMs: number | undefined;
  /** How long after that old CAs are still trusted. */
  dropAfterMs: number;
  nowMs: number;
};

/** Whether old CAs may go: the ingress has served only certificates of the new CA for long enough. */
export function mayDropOld(facts: TrustFacts): boolean {
  return facts.servedSinceMs !== undefined && facts.nowMs - facts.servedSinceMs >= facts.dropAfterMs;
}

/**
 * The bundle for a node: first the new CA beside what the node trusts now, and only long after the Secrets have changed
 * the new one alone. So there is no moment at which an API server distrusts what the ingress serves.
 * @param present the node's file, empty: there is none
 */
export function bundleFor(facts: TrustFacts, present: string): NodeBundle {
  const text = mayDropOld(facts)
    ? bundleAfterwards(facts.source, present)
    : bundleDuringChange(facts.source, present);
  return { text, hash: hashOf(text) };
}

/** A file that already trusts the new CA is left as it is: every other text would cost a restart. */
function bundleDuringChange(source: string, present: string): string {
  return bundleHolds(present, source) ? present : joinBundles(source, present);
}

function bundleAfterwards(source: string, present: string): string {
  const same = bundleHolds(present, source) && bundleHolds(source, present);
  return same ? present : joinBundles(source, '');
}

/** When the old CAs are next to be dropped, milliseconds since 1970; undefined: nothing is waited for. */
export function dropAt(facts: TrustFacts): number | undefined {
  return facts.servedSinceMs === undefined || mayDropOld(facts)
    ? undefined
    : facts.servedSinceMs + facts.dropAfterMs;
}

import type { TlsStep } from '@colonnade/contracts';
import { RETRY } from '../kube/client.ts';
import { readIssuerCa, writeIssuerCa } from '../rules/auth-config.ts';
import { hashOf } from '../rules/certificates.ts';
import type { Journal, NodeFacts } from '../rules/node-facts.ts';
import type { NodePlan } from '../rules/node-machine.ts';
import { bundleFor, type TrustFacts } from '../rules/rollout.ts';
import type { Source } from '../source.ts';
import { caFileOf, type IngressTls, type OidcSpec, type Refusal } from '../spec.ts';
import type { NodeStatus, Status } from '../status.ts';

export type RollJob = {
  ingress: IngressTls;
  oidc: OidcSpec;
  /** Undefined: there is none that may be written; what was begun is finished all the same. */
  source: Source | undefined;
  /** Since when every Secret holds this source, milliseconds since 1970. */
  servedSinceMs: number | undefined;
  /** No node is begun: paused, or on its way out. */
  finishOnly: boolean;
  status: Status;
  /** Told while a node is worked on; must not throw. */
  onProgress: (result: RollResult) => Promise<void>;
  /** Whether another source or spec is wanted by now than this one. */
  isOutdated: () => boolean;
  /** Aborted when the rotator stops. The next leader continues the work. */
  stop: AbortSignal;
};

export type PlanJob = Pick<RollJob, 'ingress' | 'oidc' | 'source' | 'servedSinceMs' | 'status'> &
  Partial<Pick<RollJob, 'finishOnly'>>;

export type RollResult = {
  /** `done`: every node trusts the source and runs with it. */
  state: 'done' | 'working' | 'stopped';
  reason: string;
  message: string;
  nodes: readonly NodeStatus[];
  stopped?: NonNullable<Status['stopped']>;
  /** What somebody must mend before the rollout goes on by itself. */
  obstacle?: Refusal;
  /** Something is begun and not finished. */
  unfinished: boolean;
  /** Look again after so long, milliseconds. */
  againMs?: number;
};

export function doneResult(nodes: readonly NodeStatus[]): RollResult {
  return { state: 'done', reason: 'Rotated', message: '', nodes, unfinished: false };
}

/** What would be done on one node; `done`: it needs nothing. */
export type NodeStep = { name: string; does: TlsStep['does'] | 'done'; why: string };

/** Brings nodes to what they have to trust, one after the other. */
export type NodeRoller = AsyncDisposable & {
  /**
   * Looks at every node and works on one, until that one is finished or has to wait. Once the API server of a node is
   * on its way down nothing but the node itself is asked: the cluster's API may be the one that is away.
   */
  roll(job: RollJob): Promise<RollResult>;
  /**
   * Looks at every node, through connections of its own, and tells what `roll` would do, in its order. Changes nothing.
   * @throws ColonnadeError `forbidden`, `not_found` …: why the nodes cannot be looked at at all
   */
  plan(job: PlanJob): Promise<{ steps: readonly NodeStep[]; stopped: RollResult['stopped'] }>;
  forget(uid: string): void;
};

/** What decides whether old CAs go; `source` is the CA bundle of the source. */
export function trustOf(
  { oidc, servedSinceMs }: Pick<RollJob, 'oidc' | 'servedSinceMs'>,
  source: string,
): TrustFacts {
  return { source, servedSinceMs, dropAfterMs: oidc.dropOldCAAfterSeconds * 1000, nowMs: Date.now() };
}

/** What was seen on a node that matters for its plan. */
export type NodeSeen = {
  present: string;
  /** What is to be trusted further on, beside what is new. */
  trusted: string;
  facts: NodeFacts;
  /** The file that work was begun with, where the spec names another one by now. */
  begunWith: string | undefined;
  /** See `whyUnread`. */
  unread?: string | undefined;
};

/**
 * What a node is to become. It finishes its begun work instead when there is no source, when the spec names another
 * file by now, or when nothing may be begun.
 * @throws ColonnadeError `unprocessable`: its authentication configuration cannot be changed, and why
 */
export function planFor(
  job: Pick<PlanJob, 'oidc' | 'source' | 'servedSinceMs' | 'finishOnly'>,
  { present, trusted, facts, begunWith, unread }: NodeSeen,
): NodePlan & { bundle: string } {
  const { oidc, source } = job;
  const waits = waitsOf(oidc, begunWith === undefined ? undefined : facts.journal);
  const bundle = source?.facts.caBundle;
  const isBegun = begunWith !== undefined || (job.finishOnly === true && facts.journal !== undefined);
  if (bundle === undefined || isBegun) {
    const target = facts.journal?.target ?? facts.ca?.hash ?? '';
    return { ...waits, target, keyTarget: undefined, bundle: present };
  }
  const text = textFor(oidc, trustOf(job, bundle), trusted);
  return {
    ...waits,
    unread,
    target: hashOf(text),
    keyTarget: source?.caKey === undefined ? undefined : hashOf(source.caKey),
    bundle: text,
  };
}

function waitsOf(oidc: OidcSpec, begun: Journal | undefined): Omit<NodePlan, 'target' | 'keyTarget'> {
  const { restart, reload } = oidc;
  const reloads = begun === undefined ? reload.enabled : begun.apply === 'reload';
  return {
    minWaitMs: restart.minimumWaitSeconds * 1000,
    goneTimeoutMs: restart.stopTimeoutSeconds * 1000,
    readyTimeoutMs: restart.readyTimeoutSeconds * 1000,
    file: begun?.file ?? caFileOf(oidc),
    reload: reloads
      ? { timeoutMs: reload.timeoutSeconds * 1000, otherwiseRestart: reload.restartWithoutMetric }
      : undefined,
  };
}

/** The file of the node: a bundle, or its configuration with the bundle in it. One that needs no change stays as it is. */
function textFor({ reload }: OidcSpec, trust: TrustFacts, present: string): string {
  if (!reload.enabled) return bundleFor(trust, present).text;
  const { issuerURL = '' } = reload;
  const now = readIssuerCa(present, issuerURL);
  const { text } = bundleFor(trust, now);
  return text === now ? present : writeIssuerCa(present, issuerURL, text);
}

/** What lets a rollout that stopped begin again: another spec, or the annotation. */
export function retryOf({ metadata }: RollJob['ingress']): string {
  return `${metadata.generation} ${metadata.annotations?.[RETRY] ?? ''}`;
}

/**
 * Identifies the CA bundle, spec and retry annotation of a stopped rollout. No node is begun while it stays the same.
 */
export function stopSign({ source, ingress }: Pick<RollJob, 'source' | 'ingress'>): string {
  return `${hashOf(source?.facts.caBundle ?? '').slice(0, 16)} ${retryOf(ingress)}`;
}

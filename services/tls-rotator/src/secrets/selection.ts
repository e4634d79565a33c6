import { backoffMs } from '@colonnade/service-kit/backoff';
import type { Spec } from '../spec.ts';

type Labels = Readonly<Record<string, string>>;
export type NamespaceFacts = { name: string; terminating: boolean; labels?: Labels | undefined };

/** The spec fields that select namespaces. A namespace must satisfy all of them. */
type Choice = Pick<Spec, 'namespaces' | 'excludeNamespaces' | 'namespaceSelector'>;

/** Whether a namespace is listed and not excluded, ignoring its labels. */
export function isListed({ namespaces, excludeNamespaces = [] }: Choice, name: string): boolean {
  const fits = (entry: string) =>
    entry.endsWith('*') ? name.startsWith(entry.slice(0, -1)) : entry === name;
  return namespaces.some(fits) && !excludeNamespaces.some(fits);
}

/** Whether the labels match the selector, following Kubernetes rules. */
function hasLabels({ namespaceSelector = {} }: Choice, labels: Labels = {}): boolean {
  const { matchLabels = {}, matchExpressions = [] } = namespaceSelector;
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values = [] }) => {
      const exists = Object.hasOwn(labels, key);
      const isIn = values.some((value) => labels[key] === value);
      return { In: isIn, NotIn: !isIn, Exists: exists, DoesNotExist: !exists }[operator];
    })
  );
}

export type Selection = {
  /** The namespaces whose Secret is kept in sync, sorted by name. */
  targets: readonly string[];
  /**
   * Namespaces that are being deleted. Nothing can be created in them, and their Secrets are about to disappear anyway.
   */
  terminating: readonly string[];
  /** Namespaces that are listed but do not exist yet. */
  absent: readonly string[];
};

/** Returns the namespaces that a spec selects. The source itself is never a target. */
export function selectNamespaces(
  spec: Choice & { secretName: string; source: { namespace: string; name: string } },
  existing: readonly NamespaceFacts[],
): Selection {
  const all = new Map(existing.map((n) => [n.name, n]));
  const wanted = spec.namespaces.includes('*') ? [...all.keys()] : [...new Set(spec.namespaces)];
  const isSource = (name: string) => name === spec.source.namespace && spec.secretName === spec.source.name;
  const named = wanted.filter((name) => !isSource(name) && isListed(spec, name)).sort();
  const chosen = named.filter((name) => hasLabels(spec, all.get(name)?.labels));
  return {
    targets: chosen.filter((name) => all.get(name)?.terminating === false),
    terminating: chosen.filter((name) => all.get(name)?.terminating === true),
    absent: named.filter((name) => !all.has(name)),
  };
}

type Claim = Choice & { name: string; createdAtMs: number; secretName: string };

/**
 * If several IngressTLS resources claim the same Secret, the oldest wins. Ties within a second are broken by name.
 * @returns the target's owner, or undefined if it is unclaimed
 */
export function ownerOf(
  claims: readonly Claim[],
  secretName: string,
  namespace: string,
  labels?: Labels,
): string | undefined {
  const wanting = claims.filter(
    (c) => c.secretName === secretName && isListed(c, namespace) && hasLabels(c, labels),
  );
  const [first] = wanting.sort((a, b) => a.createdAtMs - b.createdAtMs || (a.name < b.name ? -1 : 1));
  return first?.name;
}

/** The history of a Secret that another program keeps overwriting. Times are in epoch milliseconds. */
export type Contest = {
  /** The most recent times that we had to restore the Secret. */
  fights: readonly number[];
  /** The Secret is left alone until this time. */
  backOffUntilMs: number;
  /** How many times we have backed off. Each backoff is longer than the last. */
  rounds: number;
};

export const NO_CONTEST: Contest = { fights: [], backOffUntilMs: 0, rounds: 0 };

const WINDOW_MS = 10 * 60_000;
const FIGHTS = 3;
const MAX_BACK_OFF_MS = 4 * 60 * 60_000;
/** The backoff resets after this long without an overwrite. */
const CALM_MS = 24 * 60 * 60_000;

/** Whether we are currently leaving the target to the other writer. */
export function isContested(contest: Contest, nowMs: number): boolean {
  // A longer wait than any back-off means that the date was set back.
  return nowMs < contest.backOffUntilMs && contest.backOffUntilMs - nowMs <= MAX_BACK_OFF_MS;
}

/**
 * Records that we restored a target after someone else changed it. Three restores in ten minutes mark it as contested.
 */
export function noteFight(contest: Contest, nowMs: number): Contest {
  const last = contest.fights.at(-1) ?? 0;
  const rounds = nowMs - Math.max(last, contest.backOffUntilMs) > CALM_MS ? 0 : contest.rounds;
  const fights = [...contest.fights.filter((at) => Math.abs(nowMs - at) < WINDOW_MS), nowMs];
  if (fights.length < FIGHTS) return { fights, backOffUntilMs: 0, rounds };
  const pauseMs = backoffMs(rounds + 1, { firstMs: WINDOW_MS, maxMs: MAX_BACK_OFF_MS });
  return { fights: [], backOffUntilMs: nowMs + pauseMs, rounds: rounds + 1 };
}

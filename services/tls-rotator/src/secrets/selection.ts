import { DAY_MS } from '@colonnade/contracts/time';
import { computeBackoffMs } from '@colonnade/service-kit/backoff';
import type { IngressTlsSpec } from '../spec.ts';

type Labels = Readonly<Record<string, string>>;
export type NamespaceFacts = { name: string; terminating: boolean; labels?: Labels | undefined };

/** The spec fields that select namespaces. A namespace must satisfy all of them. */
type NamespaceCriteria = Pick<IngressTlsSpec, 'namespaces' | 'excludeNamespaces' | 'namespaceSelector'>;

/** Whether a namespace is listed and not excluded, ignoring its labels. */
export function isNamespaceListed(
  { namespaces, excludeNamespaces = [] }: NamespaceCriteria,
  name: string,
): boolean {
  const matches = (entry: string) =>
    entry.endsWith('*') ? name.startsWith(entry.slice(0, -1)) : entry === name;
  return namespaces.some(matches) && !excludeNamespaces.some(matches);
}

/** Whether the labels match the selector, following Kubernetes rules. */
function hasLabels({ namespaceSelector = {} }: NamespaceCriteria, labels: Labels = {}): boolean {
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

export type NamespaceSelection = {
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
  spec: NamespaceCriteria & { secretName: string; source: { namespace: string; name: string } },
  existing: readonly NamespaceFacts[],
): NamespaceSelection {
  const byName = new Map(existing.map((namespace) => [namespace.name, namespace]));
  const candidates = spec.namespaces.includes('*') ? [...byName.keys()] : [...new Set(spec.namespaces)];
  const isSource = (name: string) => name === spec.source.namespace && spec.secretName === spec.source.name;
  const listedNames = candidates.filter((name) => !isSource(name) && isNamespaceListed(spec, name)).sort();
  const selectedNames = listedNames.filter((name) => hasLabels(spec, byName.get(name)?.labels));
  return {
    targets: selectedNames.filter((name) => byName.get(name)?.terminating === false),
    terminating: selectedNames.filter((name) => byName.get(name)?.terminating === true),
    absent: listedNames.filter((name) => !byName.has(name)),
  };
}

type SecretClaim = NamespaceCriteria & { name: string; createdAtMs: number; secretName: string };

/**
 * If several IngressTLS resources claim the same Secret, the oldest wins. Ties within a second are broken by name.
 * @returns the target's owner, or undefined if it is unclaimed
 */
export function findSecretOwner(
  claims: readonly SecretClaim[],
  secretName: string,
  namespace: string,
  labels?: Labels,
): string | undefined {
  const matchingClaims = claims.filter(
    (claim) =>
      claim.secretName === secretName && isNamespaceListed(claim, namespace) && hasLabels(claim, labels),
  );
  const [oldest] = matchingClaims.sort((a, b) => a.createdAtMs - b.createdAtMs || (a.name < b.name ? -1 : 1));
  return oldest?.name;
}

/** The history of a Secret that another program keeps overwriting. Times are in epoch milliseconds. */
export type SecretContention = {
  /** The most recent times that we had to restore the Secret. */
  restoreTimes: readonly number[];
  /** The Secret is left alone until this time. */
  backOffUntilMs: number;
  /** How many times we have backed off. Each backoff is longer than the last. */
  rounds: number;
};

export const NO_CONTENTION: SecretContention = { restoreTimes: [], backOffUntilMs: 0, rounds: 0 };

const WINDOW_MS = 10 * 60_000;
const CONTESTED_RESTORES = 3;
const MAX_BACK_OFF_MS = 4 * 60 * 60_000;
/** The backoff resets after this long without an overwrite. */
const BACK_OFF_RESET_MS = DAY_MS;

/** Whether we are currently leaving the target to the other writer. */
export function isContested(contention: SecretContention, nowMs: number): boolean {
  // A longer wait than any back-off means that the date was set back.
  return nowMs < contention.backOffUntilMs && contention.backOffUntilMs - nowMs <= MAX_BACK_OFF_MS;
}

/**
 * Records that we restored a target after someone else changed it. Three restores in ten minutes mark it as contested.
 */
export function recordOverwrittenSecretRestore(
  contention: SecretContention,
  nowMs: number,
): SecretContention {
  const lastRestoreMs = contention.restoreTimes.at(-1) ?? 0;
  const rounds =
    nowMs - Math.max(lastRestoreMs, contention.backOffUntilMs) > BACK_OFF_RESET_MS ? 0 : contention.rounds;
  const restoreTimes = [
    ...contention.restoreTimes.filter((atMs) => Math.abs(nowMs - atMs) < WINDOW_MS),
    nowMs,
  ];
  if (restoreTimes.length < CONTESTED_RESTORES) return { restoreTimes, backOffUntilMs: 0, rounds };
  const pauseMs = computeBackoffMs(rounds + 1, { firstMs: WINDOW_MS, maxMs: MAX_BACK_OFF_MS });
  return { restoreTimes: [], backOffUntilMs: nowMs + pauseMs, rounds: rounds + 1 };
}

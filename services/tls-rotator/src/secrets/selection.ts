import { backoffMs } from '@colonnade/service-kit/backoff';
import type { Spec } from '../spec.ts';

type Labels = Readonly<Record<string, string>>;
export type NamespaceFacts = { name: string; terminating: boolean; labels?: Labels | undefined };

/** The fields of a spec that choose namespaces. A namespace must pass all of them. */
type Choice = Pick<Spec, 'namespaces' | 'excludeNamespaces' | 'namespaceSelector'>;

/** Whether a namespace is listed and not excluded, whatever its labels are. */
export function isListed({ namespaces, excludeNamespaces = [] }: Choice, name: string): boolean {
  const fits = (entry: string) =>
    entry.endsWith('*') ? name.startsWith(entry.slice(0, -1)) : entry === name;
  return namespaces.some(fits) && !excludeNamespaces.some(fits);
}

/** Whether labels satisfy the label selector, by the rules of Kubernetes. */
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
  /** Namespaces whose Secret is kept equal, sorted. */
  targets: readonly string[];
  /** Being deleted: nothing can be created there, and what is there goes anyway. */
  terminating: readonly string[];
  /** Named, but not there (yet). */
  absent: readonly string[];
};

/** The namespaces that a spec chooses. The source itself is never a target. */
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
 * When several IngressTLS want the same Secret, the oldest gets it. Within one second, the first name wins.
 * @returns the owner of the target, or undefined if none claims it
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

/** What is remembered of a Secret that others change too. Times in milliseconds since 1970. */
export type Contest = {
  /** When it was put back, the last few times. */
  fights: readonly number[];
  /** Until then it is left alone. */
  backOffUntilMs: number;
  /** How often that has been so; the pauses grow. */
  rounds: number;
};

export const NO_CONTEST: Contest = { fights: [], backOffUntilMs: 0, rounds: 0 };

const WINDOW_MS = 10 * 60_000;
const FIGHTS = 3;
const MAX_BACK_OFF_MS = 4 * 60 * 60_000;
/** After so long without a fight all is forgotten. */
const CALM_MS = 24 * 60 * 60_000;

/** Whether the target is left to the other side for now. */
export function isContested(contest: Contest, nowMs: number): boolean {
  return nowMs < contest.backOffUntilMs;
}

/** Notes that a target was changed by someone else and put back; three times in ten minutes is a contest. */
export function noteFight(contest: Contest, nowMs: number): Contest {
  const last = contest.fights.at(-1) ?? 0;
  const rounds = nowMs - Math.max(last, contest.backOffUntilMs) > CALM_MS ? 0 : contest.rounds;
  const fights = [...contest.fights.filter((at) => nowMs - at < WINDOW_MS), nowMs];
  if (fights.length < FIGHTS) return { fights, backOffUntilMs: 0, rounds };
  const pauseMs = backoffMs(rounds + 1, { firstMs: WINDOW_MS, maxMs: MAX_BACK_OFF_MS });
  return { fights: [], backOffUntilMs: nowMs + pauseMs, rounds: rounds + 1 };
}

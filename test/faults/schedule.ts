import { createRandom, type Random } from '@colonnade/test-support/random';

/**
 * These faults keep a group's leader down until another server takes over. Most other faults are too short for that.
 */
const FAILOVERS = ['kill-leader', 'pause-leader'] as const;
const FAILOVER_EVERY = 8;
/** Keep `vanish` rare, because it lasts until both ends have noticed, which takes about ten seconds. */
const VANISH_EVERY = 16;
/** A sustained fault outlasts the 45 seconds that `health` has to report it. */
const SUSTAINED_MS = 70_000;
const SUSTAINED_EVERY = 32;
/** These faults leave processes running but unable to work, and last until the others have taken over. */
const DEGRADATIONS = ['skew', 'partition', 'fill'] as const;
const DEGRADATION_EVERY = 12;

/**
 * `kill`, `restart` and `pause` target a process; `cut`, `stall` and `vanish` target a link; `lock` targets the store's
 * file; `obstruct` targets one of the system's obstacles.
 */
export type FaultKind =
  | 'kill'
  | 'restart'
  | 'pause'
  | 'cut'
  | 'stall'
  | 'vanish'
  | 'lock'
  | 'obstruct'
  | (typeof DEGRADATIONS)[number]
  | (typeof FAILOVERS)[number];
export type InjectedFault = {
  kind: FaultKind;
  /** The name of a component, link or group. */
  target: string;
  /**
   * How long the fault lasts, in milliseconds. For `kill`, this is how long the process stays down. `restart` and
   * `vanish` ignore it.
   */
  ms: number;
};
export type FaultChoice = Pick<InjectedFault, 'kind' | 'target'>;
/** A set of simultaneous faults, followed by `calmMs` without any. */
export type FaultStep = { faults: readonly InjectedFault[]; calmMs: number; isSustained?: true };

export type FaultTargets = {
  parts: readonly string[];
  links: readonly string[];
  lockable: readonly string[];
  /** Groups of servers that elect a leader. */
  groups?: readonly string[];
  /** Links whose ends must notice when their packets vanish. */
  watchedLinks?: readonly string[];
  obstacles?: readonly string[];
  degradations?: readonly FaultChoice[];
};

export function isDegradation(kind: FaultKind): boolean {
  return DEGRADATIONS.some((candidate) => candidate === kind);
}

/**
 * The usual maximum duration of each fault. One fault in eight lasts up to `LONG_FACTOR` times as long, so that leases and
 * claims expire.
 */
const MAX_DURATION_MS: Readonly<Record<FaultKind, number>> = {
  kill: 400,
  restart: 0,
  pause: 1000,
  cut: 600,
  stall: 1000,
  vanish: 0,
  lock: 800,
  obstruct: 0,
  skew: 0,
  partition: 0,
  fill: 0,
  'kill-leader': 2000,
  'pause-leader': 2000,
};
const LONG_FACTOR = 5;
const CALM_MS = 500;

/**
 * Plans the faults, their targets and their durations. The same seed gives the same plan. Every combination of kind and
 * target is used before any repeats. One step in four has two faults at once, and one in sixteen has three, each on a
 * different target. Every eighth step is a single failover. If there are no groups, every sixteenth step is a `vanish`.
 * Every 32nd step is one sustained fault, and every twelfth a degradation if there are any.
 */
export function planFaults(seed: number, count: number, targets: FaultTargets): readonly FaultStep[] {
  const random = createRandom(seed);
  const choices = listFaultChoices(targets);
  const failovers = FAILOVERS.flatMap((kind) => (targets.groups ?? []).map((target) => ({ kind, target })));
  const vanishChoices = (targets.watchedLinks ?? []).map((target) => ({ kind: 'vanish' as const, target }));
  const { degradations = [] } = targets;
  const steps: FaultStep[] = [];
  const sustainedChoices = shuffle(createRandom(seed + 1), listSustainableChoices(targets));
  let deck: FaultChoice[] = [];
  for (let remaining = count; remaining > 0;) {
    if ((steps.length + 1) % SUSTAINED_EVERY === 0) {
      const index = Math.floor(steps.length / SUSTAINED_EVERY) % sustainedChoices.length;
      steps.push(toSustainedStep(sustainedChoices[index] as FaultChoice));
      remaining -= 1;
      continue;
    }
    if (degradations.length > 0 && (steps.length + 1) % DEGRADATION_EVERY === 0) {
      const index = Math.floor(steps.length / DEGRADATION_EVERY) % degradations.length;
      const degradation = degradations[index] as FaultChoice;
      steps.push({ faults: [{ ...degradation, ms: 0 }], calmMs: 0, isSustained: true });
      remaining -= 1;
      continue;
    }
    const pickPeriodically = <T>(list: readonly T[], period: number) =>
      steps.length % period === 0 ? list[(steps.length / period) % list.length] : undefined;
    const slowFault =
      pickPeriodically(failovers, FAILOVER_EVERY) ?? pickPeriodically(vanishChoices, VANISH_EVERY);
    const faults: InjectedFault[] = slowFault
      ? [{ ...slowFault, ms: pickDurationMs(random, slowFault.kind) }]
      : [];
    const faultCount = slowFault ? 1 : Math.min(remaining, pickFaultCount(random));
    while (faults.length < faultCount) {
      if (deck.length === 0) deck = shuffle(random, choices);
      const index = deck.findIndex(({ target }) => faults.every((fault) => fault.target !== target));
      const [next] = index < 0 ? [random.pick(choices)] : deck.splice(index, 1);
      if (next !== undefined) faults.push({ ...next, ms: pickDurationMs(random, next.kind) });
    }
    steps.push({ faults, calmMs: 50 + random.below(CALM_MS) });
    remaining -= faults.length;
  }
  return steps;
}

export function toSustainedStep(choice: FaultChoice): FaultStep {
  return { faults: [{ ...choice, ms: SUSTAINED_MS }], calmMs: 0, isSustained: true };
}

const pairWithKinds = (kinds: readonly FaultKind[]) => (target: string) =>
  kinds.map((kind) => ({ kind, target }));

/** Leaves out the clients' own links, because Colonnade cannot see a request that never reaches it. */
function listSustainableChoices({
  parts,
  watchedLinks = [],
  lockable,
  obstacles = [],
}: FaultTargets): FaultChoice[] {
  return [
    ...parts.flatMap(pairWithKinds(['kill'])),
    ...watchedLinks.flatMap(pairWithKinds(['cut'])),
    ...lockable.flatMap(pairWithKinds(['lock'])),
    ...obstacles.flatMap(pairWithKinds(['obstruct'])),
  ];
}

function listFaultChoices({ parts, links, lockable }: FaultTargets): FaultChoice[] {
  return [
    ...parts.flatMap(pairWithKinds(['kill', 'restart', 'pause'])),
    ...links.flatMap(pairWithKinds(['cut', 'stall'])),
    ...lockable.flatMap(pairWithKinds(['lock'])),
  ];
}

function pickFaultCount(random: Random): number {
  const roll = random.below(16);
  if (roll === 0) return 3;
  return roll <= 4 ? 2 : 1;
}

function pickDurationMs(random: Random, kind: FaultKind): number {
  const maxMs = MAX_DURATION_MS[kind] * (random.chance(1 / 8) ? LONG_FACTOR : 1);
  return maxMs === 0 ? 0 : 20 + random.below(maxMs);
}

function shuffle<T>(random: Random, list: readonly T[]): T[] {
  const remaining = [...list];
  return Array.from(
    { length: list.length },
    () => remaining.splice(random.below(remaining.length), 1)[0] as T,
  );
}

import { createRandom, type Random } from '../support/random.ts';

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
const HANDICAPS = ['skew', 'partition', 'fill'] as const;
const HANDICAP_EVERY = 12;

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
  | (typeof HANDICAPS)[number]
  | (typeof FAILOVERS)[number];
export type Fault = {
  kind: FaultKind;
  /** The name of a component, link or group. */
  target: string;
  /**
   * How long the fault lasts, in milliseconds. For `kill`, this is how long the process stays down. `restart` and
   * `vanish` ignore it.
   */
  ms: number;
};
export type Choice = Pick<Fault, 'kind' | 'target'>;
/** A set of simultaneous faults, followed by `calmMs` without any. */
export type Step = { faults: readonly Fault[]; calmMs: number; isSustained?: true };

export type Targets = {
  parts: readonly string[];
  links: readonly string[];
  lockable: readonly string[];
  /** Groups of servers that elect a leader. */
  groups?: readonly string[];
  /** Links whose ends must notice when their packets vanish. */
  watchedLinks?: readonly string[];
  obstacles?: readonly string[];
  handicaps?: readonly Choice[];
};

export function isHandicap(kind: FaultKind): boolean {
  return HANDICAPS.some((one) => one === kind);
}

/**
 * The usual maximum duration of each fault. One fault in eight lasts up to `LONG` times as long, so that leases and
 * claims expire.
 */
const MOST_MS: Readonly<Record<FaultKind, number>> = {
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
const LONG = 5;
const CALM_MS = 500;

/**
 * Plans the faults, their targets and their durations. The same seed gives the same plan. Every combination of kind and
 * target is used before any repeats. One step in four has two faults at once, and one in sixteen has three, each on a
 * different target. Every eighth step is a single failover. If there are no groups, every sixteenth step is a `vanish`.
 * Every 32nd step is one sustained fault, and every twelfth a handicap if there are any.
 */
export function planFaults(seed: number, count: number, targets: Targets): readonly Step[] {
  const random = createRandom(seed);
  const all = pairsOf(targets);
  const failovers = FAILOVERS.flatMap((kind) => (targets.groups ?? []).map((target) => ({ kind, target })));
  const vanishings = (targets.watchedLinks ?? []).map((target) => ({ kind: 'vanish' as const, target }));
  const { handicaps = [] } = targets;
  const steps: Step[] = [];
  const lasting = shuffle(createRandom(seed + 1), sustainableOf(targets));
  let deck: Choice[] = [];
  for (let left = count; left > 0; ) {
    if ((steps.length + 1) % SUSTAINED_EVERY === 0) {
      steps.push(sustain(lasting[Math.floor(steps.length / SUSTAINED_EVERY) % lasting.length] as Choice));
      left -= 1;
      continue;
    }
    if (handicaps.length > 0 && (steps.length + 1) % HANDICAP_EVERY === 0) {
      const handicap = handicaps[Math.floor(steps.length / HANDICAP_EVERY) % handicaps.length] as Choice;
      steps.push({ faults: [{ ...handicap, ms: 0 }], calmMs: 0, isSustained: true });
      left -= 1;
      continue;
    }
    const inTurn = <T>(list: readonly T[], every: number) =>
      steps.length % every === 0 ? list[(steps.length / every) % list.length] : undefined;
    const slow = inTurn(failovers, FAILOVER_EVERY) ?? inTurn(vanishings, VANISH_EVERY);
    const faults: Fault[] = slow ? [{ ...slow, ms: lastingMs(random, slow.kind) }] : [];
    for (const wanted = slow ? 1 : Math.min(left, atOnce(random)); faults.length < wanted; ) {
      if (deck.length === 0) deck = shuffle(random, all);
      const at = deck.findIndex(({ target }) => faults.every((fault) => fault.target !== target));
      const [next] = at < 0 ? [random.pick(all)] : deck.splice(at, 1);
      if (next !== undefined) faults.push({ ...next, ms: lastingMs(random, next.kind) });
    }
    steps.push({ faults, calmMs: 50 + random.below(CALM_MS) });
    left -= faults.length;
  }
  return steps;
}

export function sustain(choice: Choice): Step {
  return { faults: [{ ...choice, ms: SUSTAINED_MS }], calmMs: 0, isSustained: true };
}

const pair = (kinds: readonly FaultKind[]) => (target: string) => kinds.map((kind) => ({ kind, target }));

/** Leaves out the clients' own links, because Colonnade cannot see a request that never reaches it. */
function sustainableOf({ parts, watchedLinks = [], lockable, obstacles = [] }: Targets): Choice[] {
  return [
    ...parts.flatMap(pair(['kill'])),
    ...watchedLinks.flatMap(pair(['cut'])),
    ...lockable.flatMap(pair(['lock'])),
    ...obstacles.flatMap(pair(['obstruct'])),
  ];
}

function pairsOf({ parts, links, lockable }: Targets): Choice[] {
  return [
    ...parts.flatMap(pair(['kill', 'restart', 'pause'])),
    ...links.flatMap(pair(['cut', 'stall'])),
    ...lockable.flatMap(pair(['lock'])),
  ];
}

function atOnce(random: Random): number {
  const dice = random.below(16);
  if (dice === 0) return 3;
  return dice <= 4 ? 2 : 1;
}

function lastingMs(random: Random, kind: FaultKind): number {
  const most = MOST_MS[kind] * (random.chance(1 / 8) ? LONG : 1);
  return most === 0 ? 0 : 20 + random.below(most);
}

function shuffle<T>(random: Random, list: readonly T[]): T[] {
  const left = [...list];
  return Array.from({ length: list.length }, () => left.splice(random.below(left.length), 1)[0] as T);
}

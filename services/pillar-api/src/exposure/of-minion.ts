import { ColonnadeError, collectionEnv, LIMITS, minionEnv, missing, readOutline } from '@colonnade/contracts';
import type {
  CollectionRecord,
  EstateStore,
  PillarFilter,
  PillarRecord,
  State,
} from '@colonnade/estate-store';
import { BASE_ENV } from '@colonnade/merge';
import { everyRow } from '../estate/estate.ts';
import type { Found } from './of-user.ts';
import { secretsOf, type Why } from './secrets.ts';

type Store = Pick<
  EstateStore,
  'readStates' | 'listPillars' | 'listTasks' | 'readScopeHistory' | 'listVersions'
>;
type MinionQuery = { master: string; id: string; collections: readonly string[] };

/** A range of ticks that excludes `until`, which is Infinity while the state is current. */
type Span = { from: number; until: number };
/** Maps each scope that the minion ever had to whether it still has it. */
type Reached = Map<string, boolean>;

/**
 * Finds the secrets in every scope that a minion has or had, including overridden secrets and those that have since
 * moved.
 * @throws ColonnadeError `not_found` for an unknown master | `unprocessable` for an unknown collection
 */
export async function findForMinion(store: Store, asked: MinionQuery): Promise<Found> {
  const { master, id } = asked;
  const masters = await store.readStates('masters', master);
  if (masters.length === 0)
    throw new ColonnadeError('not_found', 'there is no such master', missing('master'));
  const states = await store.readStates('minions', `${master}/${id}`);
  if (states.length === 0 && asked.collections.length === 0) {
    const how = 'if it was deleted before history was recorded, specify its former collections';
    throw new ColonnadeError('not_found', `there is no such minion, and no history of one: ${how}`);
  }
  const tree = createClimber(store);
  const envs: Reached = new Map();
  for (const { record, span } of spansOf(states)) {
    for (const collection of record.collections) await tree.climb(collection, span);
    for (const then of spansOf(masters, span))
      for (const env of then.record.envs) reach(envs, env, then.span);
  }
  for (const collection of asked.collections) {
    if ((await tree.statesOf(collection)).length === 0)
      throw new ColonnadeError('unprocessable', `collections: there is no collection ${collection}`, {
        field: 'collections',
      });
    await tree.climb(collection, EVER_BEFORE);
  }
  if (states.length === 0)
    for (const env of masters.flatMap(({ record }) => record.envs)) envs.set(env, false);
  const exists = states.length > 0 && states.at(-1)?.end === undefined;
  envs.set(BASE_ENV, exists).set(minionEnv(id, master), exists);

  const scopes: [PillarFilter, boolean][] = [];
  for (const [pillarenv, isPresent] of envs)
    scopes.push([{ tgtTypes: ['root', 'minion'], pillarenv }, isPresent]);
  for (const [tgtId, isPresent] of tree.reached)
    scopes.push([{ tgtTypes: ['collection'], tgtId }, isPresent]);
  for await (const task of everyRow((page) => store.listTasks({}, page))) {
    const isNamed = task.minions.some((one) => one.master === master && one.id === id);
    if (isNamed || task.collections.some((one) => tree.reached.has(one)))
      scopes.push([{ tgtTypes: ['task'], tgtId: task.id }, exists && task.endedAtMs === undefined]);
  }
  const pillars = new Map<PillarRecord, Why>();
  for (const [filter, isPresent] of scopes) {
    for await (const pillar of everyRow((page) => store.listPillars(filter, page)))
      if (pillar.isSecret) pillars.set(pillar, isPresent ? 'scope' : 'former-scope');
  }
  const pillarenvs = new Set(envs.keys());
  for (const id of tree.reached.keys()) {
    pillarenvs.add(collectionEnv(id));
    for (const { record } of await tree.statesOf(id)) pillarenvs.add(collectionEnv(id, record.owner));
  }
  const past = await readPast(store, pillarenvs);
  const findings = withEarlier(pillars, past).flatMap(([pillar, why]) =>
    secretsOf(pillar).map((secret) => ({ pillar, secret, why: [why] })),
  );
  const known = states[0]
    ? `Its memberships are known from clock ${states[0].record.tick} on.`
    : 'Its memberships are not known.';
  const limits = [known, ...gapsOf('the minion', states), ...tree.gaps, ...past.limits];
  return { findings, limits, next: undefined };
}

type Past = {
  /** The versions that were in the scopes, for pillars that have changed and were secret at some point. */
  stood: PillarRecord[];
  /** The current state of those pillars by pid, or undefined if deleted. */
  now: Map<string, PillarRecord | undefined>;
  limits: string[];
};

async function readPast(store: Store, pillarenvs: ReadonlySet<string>): Promise<Past> {
  const past: Past = { stood: [], now: new Map(), limits: [] };
  for (const pillarenv of pillarenvs) {
    const { marks } = await store.readScopeHistory(pillarenv, {
      pids: undefined,
      limit: LIMITS.scopeVersions,
    });
    if (marks === undefined)
      past.limits.push(`The history of ${pillarenv} is too long, so only its current pillars are included.`);
    for (const [pid, own] of Map.groupBy(marks ?? [], (mark) => mark.pid)) {
      if (past.now.has(pid) || own.length === 1 || !own.some(({ isSecret }) => isSecret)) continue;
      const versions = await store.listVersions(pid);
      for (const version of versions) if (pillarenvs.has(version.pillarenv)) past.stood.push(version);
      past.now.set(pid, versions.at(-1)?.op === 'delete' ? undefined : versions.at(-1));
    }
  }
  return past;
}

/**
 * Returns the pillars that the scopes deliver, plus those they delivered until they were moved, hidden or no longer
 * referenced.
 */
function withEarlier(present: ReadonlyMap<PillarRecord, Why>, past: Past): [PillarRecord, Why][] {
  const found = new Map([...delivered(present)].map((entry) => [entry[0].pid, entry]));
  const ever = new Map([...present, ...past.stood.map((version) => [version, 'former-scope'] as const)]);
  for (const [version, why] of delivered(ever)) {
    const pillar = past.now.has(version.pid) ? past.now.get(version.pid) : version;
    if (pillar === undefined || found.has(pillar.pid)) continue;
    found.set(pillar.pid, [pillar, why === 'referred' ? why : 'former-scope']);
  }
  return [...found.values()];
}

const EVER_BEFORE: Span = { from: 0, until: Number.MAX_SAFE_INTEGER };

/** Returns the states that overlap a span, along with the overlap. Each state also covers any gap before it. */
function spansOf<R>(states: readonly State<R>[], within: Span = { from: 0, until: Infinity }) {
  return states.flatMap(({ record, end }, i) => {
    const from = Math.max(within.from, states[i - 1]?.end?.tick ?? 0);
    const until = Math.min(within.until, end?.tick ?? Infinity);
    return from < until ? [{ record, span: { from, until } }] : [];
  });
}

function reach(reached: Reached, key: string, { until }: Span): void {
  reached.set(key, reached.get(key) === true || until === Infinity);
}

function gapsOf(what: string, states: readonly State<{ tick: number }>[]): string[] {
  return states.flatMap(({ end }, i) => {
    const next = states[i + 1]?.record.tick;
    if (end === undefined || end.isDeleted || end.tick === next) return [];
    return [
      `The history of ${what} has a gap from clock ${end.tick}${next === undefined ? ' on' : ` to ${next}`}.`,
    ];
  });
}

/** Collects the ancestors that a collection had while the minion was a member. */
function createClimber(store: Store) {
  const read = new Map<string, readonly State<CollectionRecord>[]>();
  const climbed = new Set<string>();
  const reached: Reached = new Map();
  const gaps: string[] = [];
  const statesOf = async (id: string) => {
    const states = read.get(id) ?? (await store.readStates('collections', id));
    if (!read.has(id)) gaps.push(...gapsOf(`collection ${id}`, states));
    read.set(id, states);
    return states;
  };
  const climb = async (id: string, within: Span): Promise<void> => {
    const key = `${id} ${within.from} ${within.until}`;
    if (climbed.has(key)) return;
    climbed.add(key);
    reach(reached, id, within);
    for (const { record, span } of spansOf(await statesOf(id), within))
      if (record.parentId !== undefined) await climb(record.parentId, span);
  };
  return { reached, gaps, statesOf, climb };
}

/** Drops hidden pillars that no visible pillar refers to. Per-minion generated values are kept. */
function delivered(pillars: ReadonlyMap<PillarRecord, Why>): Map<PillarRecord, Why> {
  const isHidden = ({ value }: PillarRecord) =>
    readOutline(value)?.hidden === true && !readOutline(value)?.generated;
  const hidden = Map.groupBy([...pillars.keys()].filter(isHidden), ({ name }) => name);
  const found = new Map([...pillars].filter(([pillar]) => !isHidden(pillar)));
  // The loop also visits the entries that it adds.
  for (const { value } of found.keys()) {
    for (const name of readOutline(value)?.refersTo ?? [])
      for (const pillar of hidden.get(name) ?? []) found.set(pillar, 'referred');
  }
  return found;
}

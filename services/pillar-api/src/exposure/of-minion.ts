import type { Bus } from '@colonnade/bus';
import {
  type Call,
  ColonnadeError,
  collectionEnv,
  minionEnv,
  missing,
  parseEnv,
  readOutline,
} from '@colonnade/contracts';
import {
  type CollectionRecord,
  type EstateStore,
  type MinionRecord,
  type PillarFilter,
  type PillarRecord,
  type State,
  splitMinionKey,
} from '@colonnade/estate-store';
import { BASE_ENV } from '@colonnade/merge';
import { everyRow } from '../estate/estate.ts';
import { keyOf, type MinionKey } from '../minions/reach.ts';
import { createMovedFinder } from './moved-fields.ts';
import { type Past, readPast } from './past-versions.ts';
import { readRequested } from './requested.ts';
import { type Found, fieldIdsOf, joinFindings, secretsOf, type Why } from './secrets.ts';

type Store = Pick<
  EstateStore,
  | 'readStates'
  | 'findMoves'
  | 'listPillars'
  | 'listTasks'
  | 'readScopePage'
  | 'keepOutlined'
  | 'getPillar'
  | 'listVersions'
  | 'listOutlines'
>;
type Deps = { store: Store; bus: Pick<Bus, 'request'>; call: Call };
type MinionQuery = MinionKey & { collections: readonly string[] };

/** A range of ticks that excludes `until`, which is Infinity while the state is current. */
type Span = { from: number; until: number };
/** Maps each scope that the minion ever had to whether it still has it. */
type Reached = Map<string, boolean>;
type Delivered = ReadonlyMap<PillarRecord, Why>;

/**
 * Finds the secrets in every scope that a minion has or had under any of its names, including overridden secrets and
 * those that have since moved. Further pages add the environments that it requested.
 * @throws ColonnadeError `not_found` for an unknown master | `unprocessable` for an unknown collection or cursor
 */
export async function findForMinion(deps: Deps, asked: MinionQuery, cursor?: string): Promise<Found> {
  const { store } = deps;
  const masters = await store.readStates('masters', asked.master);
  if (masters.length === 0)
    throw new ColonnadeError('not_found', 'there is no such master', missing('master'));
  const lives = await readLives(store, asked);
  const isUnknown = lives.every(({ states }) => states.length === 0);
  if (isUnknown && asked.collections.length === 0) {
    const how = 'if it was deleted before history was recorded, specify its former collections';
    throw new ColonnadeError('not_found', `there is no such minion, and no history of one: ${how}`);
  }
  const tree = createClimber(store);
  const envs: Reached = new Map();
  for (const { master, id, states } of lives) {
    const ofMaster = await store.readStates('masters', master);
    for (const { record, span } of spansOf(states)) {
      for (const collection of record.collections) await tree.climb(collection, span);
      for (const then of spansOf(ofMaster, span))
        for (const env of then.record.envs) reach(envs, env, then.span);
    }
    envs.set(minionEnv(id, master), isRegistered(states));
  }
  for (const collection of asked.collections) {
    if ((await tree.statesOf(collection)).length === 0)
      throw new ColonnadeError('unprocessable', `collections: there is no collection ${collection}`, {
        field: 'collections',
      });
    await tree.climb(collection, EVER_BEFORE);
  }
  if (isUnknown) for (const env of masters.flatMap(({ record }) => record.envs)) envs.set(env, false);
  const exists = lives.some(({ states }) => isRegistered(states));
  envs.set(BASE_ENV, exists);

  const tasks: Reached = new Map();
  const requested = await readRequested(deps, lives, cursor);
  for await (const task of everyRow((page) => store.listTasks({}, page))) {
    const isNamed = task.minions.some((one) => lives.some((life) => keyOf(life) === keyOf(one)));
    if (isNamed || task.collections.some((one) => tree.reached.has(one)))
      tasks.set(task.id, exists && task.endedAtMs === undefined);
  }
  for (const name of requested.envs) {
    const env = parseEnv(name);
    if (env.kind === 'task') reach(tasks, env.taskId, EVER_BEFORE);
    else if (env.kind !== 'collection') reach(envs, name, EVER_BEFORE);
    else if (!tree.reached.has(env.collectionId)) await tree.climb(env.collectionId, EVER_BEFORE);
  }

  const scopes: [PillarFilter, boolean][] = [];
  for (const [pillarenv, isPresent] of envs)
    scopes.push([{ tgtTypes: ['root', 'minion', 'task_tpl'], pillarenv }, isPresent]);
  for (const [tgtId, isPresent] of tree.reached)
    scopes.push([{ tgtTypes: ['collection'], tgtId }, isPresent]);
  scopes.push(...scopesOfTasks(tasks));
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
  const past = await readPast(
    store,
    pillarenvs,
    new Set(Array.from(delivered(pillars).keys(), ({ pid }) => pid)),
  );
  const ever = delivered(
    new Map([...pillars, ...Array.from(past.stood.keys(), (one) => [one, 'former-scope'] as const)]),
  );
  const listed = withEarlier(pillars, ever, past);
  const moved = await createMovedFinder(store)(formerFields(ever, past));
  const findings = [
    ...[...listed.values()].flatMap(([pillar, why]) =>
      secretsOf(pillar).map((secret) => ({ pillar, secret, why: [why] })),
    ),
    ...joinFindings(moved.filter(({ pillar }) => !listed.has(pillar.pid))),
  ];
  const limits = [...describeLives(lives), ...tree.gaps, ...requested.limits];
  return { findings, limits: [...new Set(limits)], next: requested.next };
}

const TASKS_AT_ONCE = 250;

/** Groups tasks into a few queries, because a minion collects thousands of them over the years. */
function* scopesOfTasks(tasks: Reached): Generator<[PillarFilter, boolean]> {
  for (const [isPresent, ids] of Map.groupBy(tasks.keys(), (id) => tasks.get(id) === true))
    for (let at = 0; at < ids.length; at += TASKS_AT_ONCE)
      yield [{ tgtTypes: ['task'], tgtId: ids.slice(at, at + TASKS_AT_ONCE) }, isPresent];
}

/** A minion's history under one master and ID. */
type Life = MinionKey & { states: readonly State<MinionRecord>[] };

/** Returns the minion's history under the given name, followed by every name that moves and renames lead to. */
async function readLives(store: Store, { master, id }: MinionKey): Promise<Life[]> {
  const keys = new Map([[keyOf({ master, id }), { master, id }]]);
  const lives: Life[] = [];
  // The loop also visits the entries that it adds.
  for (const [key, minion] of keys) {
    lives.push({ ...minion, states: await store.readStates('minions', key) });
    for (const other of await store.findMoves(key)) keys.set(other, splitMinionKey(other));
  }
  return lives;
}

function isRegistered(states: Life['states']): boolean {
  return states.length > 0 && states.at(-1)?.end === undefined;
}

function describeLives(lives: readonly Life[]): string[] {
  const first = Math.min(...lives.flatMap(({ states }) => states[0]?.record.tick ?? []));
  const known = first === Infinity ? 'are not known' : `are known from clock ${first} on`;
  const others = lives.slice(1).map(keyOf);
  return [
    `Its memberships ${known}.`,
    ...(others.length > 0 ? [`It was moved or renamed, so the list includes ${others.join(', ')}.`] : []),
    ...lives.flatMap(({ states }) => gapsOf('the minion', states)),
  ];
}

/**
 * Returns the pillars that the scopes deliver, plus those they delivered until they were moved, hidden or no longer
 * referenced, by pid.
 * @param ever all versions that the scopes have delivered
 */
function withEarlier(present: Delivered, ever: Delivered, past: Past): Map<string, [PillarRecord, Why]> {
  const found = new Map([...delivered(present)].map((entry) => [entry[0].pid, entry]));
  for (const [version, why] of ever) {
    const pillar = past.now.has(version.pid) ? past.now.get(version.pid) : version;
    if (pillar === undefined || found.has(pillar.pid)) continue;
    found.set(pillar.pid, [pillar, why === 'referred' ? why : 'former-scope']);
  }
  return found;
}

/** Returns the fields that the scopes once delivered, and that have since left their pillars. */
function formerFields(ever: Delivered, { now, stood }: Past): Map<string, Why[]> {
  const former = new Map<string, Why[]>();
  for (const version of [...ever.keys()].filter(({ pid }) => now.has(pid))) {
    const gone = new Set(stood.get(version)).difference(new Set(fieldIdsOf(now.get(version.pid))));
    for (const id of gone) former.set(id, ['former-scope']);
  }
  return former;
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

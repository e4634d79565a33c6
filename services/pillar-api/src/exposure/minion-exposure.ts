import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  collectionEnv,
  isServiceMember,
  type Lookup,
  minionEnv,
  missingRecordErrorOptions,
  parseEnv,
} from '@colonnade/contracts';
import {
  type CollectionRecord,
  type EstateStore,
  type MinionRecord,
  type PillarFilter,
  type PillarRecord,
  type RecordState,
  splitMinionKey,
} from '@colonnade/estate-store';
import { BASE_ENV } from '@colonnade/merge';
import { yieldIfBusy } from '@colonnade/service-kit/scheduling';
import { iterateRows } from '../estate/estate.ts';
import { formatMinionKey, type MinionKey } from '../minions/reach.ts';
import {
  countLookupSecrets,
  filterDelivered,
  type LookupEvidence,
  type ReasonByPillar,
  WITHOUT_EVIDENCE,
} from './delivered-pillars.ts';
import { type MinionRequests, readMinionRequests } from './minion-requests.ts';
import { createMovedFieldFinder } from './moved-fields.ts';
import { type PastVersions, readPastVersions } from './past-versions.ts';
import {
  type ExposureFinding,
  type ExposureReason,
  type ExposureResults,
  listPillarSecrets,
  listSecretFieldIds,
  mergeFindings,
} from './secrets.ts';

type Store = Pick<
  EstateStore,
  | 'readStates'
  | 'findMoves'
  | 'listPillars'
  | 'listTasks'
  | 'readScopePage'
  | 'filterEverOutlined'
  | 'getPillar'
  | 'listVersions'
  | 'listOutlines'
>;
type Deps = { store: Store; bus: Pick<Bus, 'request'>; call: CallContext };
type MinionQuery = MinionKey & { collections: readonly string[] };

/** A range of ticks that excludes `until`, which is Infinity while the state is current. */
type TickRange = { from: number; until: number };
/** Maps each scope that the minion ever had to whether it still has it. */
type ReachedScopes = Map<string, boolean>;

/** A service gets no environments or tasks, and looks nothing up. */
const NO_REQUESTS: MinionRequests = {
  envs: new Set(),
  lookups: new Map(),
  gapUntilMs: Number.NEGATIVE_INFINITY,
  limits: [],
  next: undefined,
};

/**
 * Finds the secrets in every scope that a minion has or had under any of its names, including overridden secrets and
 * those that have since moved. Of the lookup secrets, it finds those that were sent or may have been. Further pages add
 * the environments and secrets that it requested earlier.
 * @throws ColonnadeError `not_found` for an unknown master | `unprocessable` for an unknown collection or cursor
 */
export async function findMinionExposure(
  deps: Deps,
  query: MinionQuery,
  cursor?: string,
): Promise<ExposureResults> {
  const { store } = deps;
  const masters = await store.readStates('masters', query.master);
  const isService = isServiceMember(query);
  if (masters.length === 0 && !isService)
    throw new ColonnadeError('not_found', 'there is no such master', missingRecordErrorOptions('master'));
  const histories = await readMinionHistories(store, query);
  const isUnknown = histories.every(({ states }) => states.length === 0);
  if (isUnknown && query.collections.length === 0 && !isService) {
    const hint = 'if it was deleted before history was recorded, specify its former collections';
    throw new ColonnadeError('not_found', `there is no such minion, and no history of one: ${hint}`);
  }
  const ancestors = createAncestorCollector(store);
  const envs: ReachedScopes = new Map();
  for (const { master, id, states } of histories) {
    const masterStates = await store.readStates('masters', master);
    for (const { record, span } of findOverlappingStates(states)) {
      for (const collection of record.collections) await ancestors.addWithAncestors(collection, span);
      for (const masterState of findOverlappingStates(masterStates, span))
        for (const env of masterState.record.envs) markReached(envs, env, masterState.span);
    }
    envs.set(minionEnv(id, master), isRegistered(states));
  }
  for (const collection of query.collections) {
    if ((await ancestors.readStates(collection)).length === 0)
      throw new ColonnadeError('unprocessable', `collections: there is no collection ${collection}`, {
        field: 'collections',
      });
    await ancestors.addWithAncestors(collection, ALL_PAST_TICKS);
  }
  if (isUnknown) for (const env of masters.flatMap(({ record }) => record.envs)) envs.set(env, false);
  const exists = histories.some(({ states }) => isRegistered(states));
  if (!isService) envs.set(BASE_ENV, exists);

  const tasks: ReachedScopes = new Map();
  const requested = isService ? NO_REQUESTS : await readMinionRequests(deps, histories, cursor);
  for await (const task of isService ? [] : iterateRows((page) => store.listTasks({}, page))) {
    const isNamed = task.minions.some((target) =>
      histories.some((history) => formatMinionKey(history) === formatMinionKey(target)),
    );
    if (isNamed || task.collections.some((collection) => ancestors.reached.has(collection)))
      tasks.set(task.id, exists && task.endedAtMs === undefined);
  }
  for (const name of requested.envs) {
    const env = parseEnv(name);
    if (env.kind === 'task') markReached(tasks, env.taskId, ALL_PAST_TICKS);
    else if (env.kind !== 'collection') markReached(envs, name, ALL_PAST_TICKS);
    else if (!ancestors.reached.has(env.collectionId))
      await ancestors.addWithAncestors(env.collectionId, ALL_PAST_TICKS);
  }

  const scopes: [PillarFilter, boolean][] = [];
  for (const [pillarenv, isPresent] of envs)
    scopes.push([{ tgtTypes: ['root', 'minion', 'task_tpl'], pillarenv }, isPresent]);
  for (const [tgtId, isPresent] of ancestors.reached)
    scopes.push([{ tgtTypes: ['collection'], tgtId }, isPresent]);
  scopes.push(...batchTaskScopes(tasks));
  const pillars = new Map<PillarRecord, ExposureReason>();
  for (const [filter, isPresent] of scopes) {
    for await (const pillar of iterateRows((page) => store.listPillars(filter, page)))
      if (pillar.isSecret) pillars.set(pillar, isPresent ? 'scope' : 'former-scope');
  }
  const pillarenvs = new Set(envs.keys());
  for (const id of ancestors.reached.keys()) {
    pillarenvs.add(collectionEnv(id));
    for (const { record } of await ancestors.readStates(id)) pillarenvs.add(collectionEnv(id, record.owner));
  }
  const { limits: lookupLimits, ...exposure } = await findExposedSecrets(
    store,
    pillars,
    pillarenvs,
    requested,
  );
  const limits = [...describeHistories(histories), ...ancestors.gaps, ...requested.limits, ...lookupLimits];
  return { ...exposure, limits: [...new Set(limits)], next: requested.next };
}

const GAP_NOTE =
  'The audit log may lack some lookups, so the list has every lookup secret in its scopes that existed at the time.';

/** @param inScope the secrets that are now in the scopes `pillarenvs` */
async function findExposedSecrets(
  store: Store,
  inScope: ReasonByPillar,
  pillarenvs: ReadonlySet<string>,
  requested: MinionRequests,
): Promise<Omit<ExposureResults, 'next'>> {
  const lookups = [...requested.lookups.values()];
  const sentPids = new Set(lookups.flatMap(({ pid }) => pid ?? []));
  const past = await readPastVersions(
    store,
    pillarenvs,
    new Set(Array.from(filterDelivered(inScope, WITHOUT_EVIDENCE).keys(), ({ pid }) => pid)),
  );
  const pillars = new Map(inScope);
  const deletedPids = new Set<string | undefined>();
  // A secret that was sent counts even if the history doesn't show how the minion came to have its scope.
  for (const pid of sentPids.difference(new Set(Array.from(inScope.keys(), (pillar) => pillar.pid)))) {
    const pillar = await store.getPillar(pid);
    if (pillar === undefined) deletedPids.add(pid);
    else if (pillar.isSecret && !past.currentByPid.has(pid)) pillars.set(pillar, 'former-scope');
  }
  const versions: ReasonByPillar = new Map([
    ...pillars,
    ...Array.from(past.fieldIdsByVersion.keys(), (version) => [version, 'former-scope'] as const),
  ]);
  const findMoved = createMovedFieldFinder(store);
  const find = async (evidence: LookupEvidence): Promise<ExposureFinding[]> => {
    // Each of these passes reads the outlines of all lookup secrets in the scopes.
    await yieldIfBusy();
    const everDelivered = filterDelivered(versions, evidence);
    await yieldIfBusy();
    const exposed = withPreviouslyDelivered(filterDelivered(pillars, evidence), everDelivered, past);
    await yieldIfBusy();
    const moved = await findMoved(findRemovedFields(everDelivered, past));
    return [
      ...[...exposed.values()].flatMap(([pillar, reason]) =>
        listPillarSecrets(pillar).map((secret) => ({ pillar, secret, reasons: [reason] })),
      ),
      ...mergeFindings(moved.filter(({ pillar }) => !exposed.has(pillar.pid))),
    ];
  };
  const findPlaced = createPlacementFinder(pillars, past);
  const { gapUntilMs } = requested;
  const findings = await find({ lookups, gapUntilMs, findPlaced });
  for (const finding of findings)
    if (sentPids.has(finding.pillar.pid)) finding.reasons = [...finding.reasons, 'looked-up'];
  const reachable = [...findings, ...(await find(WITHOUT_EVIDENCE))].map(({ pillar }) => pillar);
  const isGapRelevant =
    countLookupSecrets(reachable.filter(({ createdAtMs }) => createdAtMs <= gapUntilMs)) > 0;
  const deleted = lookups.filter(({ pid }) => deletedPids.has(pid));
  const limits = [...(isGapRelevant ? [GAP_NOTE] : []), ...describeDeletedSecrets(deleted)];
  return { findings, lookupSecrets: countLookupSecrets(reachable), limits };
}

/** They have no row, because there is no pillar left to replace. */
function describeDeletedSecrets(lookups: readonly Lookup[]): string[] {
  const names = new Set(
    lookups.map(({ name, env = BASE_ENV }) => (env === BASE_ENV ? name : `${name} in ${env}`)),
  );
  if (names.size === 0) return [];
  return [
    `For these lookups, it got a value that has since been deleted, but that other systems may still accept: ${[...names].sort().join(', ')}.`,
  ];
}

function createPlacementFinder(pillars: ReasonByPillar, past: PastVersions): LookupEvidence['findPlaced'] {
  const byPlace = new Map(
    Array.from(pillars.keys(), (pillar) => [`${pillar.pillarenv}\n${pillar.name}`, pillar]),
  );
  return (pillarenv, name) => {
    const pillar = byPlace.get(`${pillarenv}\n${name}`);
    return pillar && { pid: pillar.pid, sinceMs: past.placedAtMsByPid.get(pillar.pid) ?? pillar.updatedAtMs };
  };
}

const TASKS_PER_QUERY = 250;

/** Groups tasks into a few queries, because a minion collects thousands of them over the years. */
function* batchTaskScopes(tasks: ReachedScopes): Generator<[PillarFilter, boolean]> {
  for (const [isPresent, ids] of Map.groupBy(tasks.keys(), (id) => tasks.get(id) === true))
    for (let offset = 0; offset < ids.length; offset += TASKS_PER_QUERY)
      yield [{ tgtTypes: ['task'], tgtId: ids.slice(offset, offset + TASKS_PER_QUERY) }, isPresent];
}

/** A minion's history under one master and ID. */
type MinionHistory = MinionKey & { states: readonly RecordState<MinionRecord>[] };

/** Returns the minion's history under the given name, followed by every name that moves and renames lead to. */
async function readMinionHistories(store: Store, { master, id }: MinionKey): Promise<MinionHistory[]> {
  const keys = new Map([[formatMinionKey({ master, id }), { master, id }]]);
  const histories: MinionHistory[] = [];
  // The loop also visits the entries that it adds.
  for (const [key, minion] of keys) {
    histories.push({ ...minion, states: await store.readStates('minions', key) });
    for (const other of isServiceMember(minion) ? [] : await store.findMoves(key))
      keys.set(other, splitMinionKey(other));
  }
  return histories;
}

function isRegistered(states: MinionHistory['states']): boolean {
  return states.length > 0 && states.at(-1)?.end === undefined;
}

function describeHistories(histories: readonly MinionHistory[]): string[] {
  const firstTick = Math.min(...histories.flatMap(({ states }) => states[0]?.record.tick ?? []));
  const coverage = firstTick === Infinity ? 'are not known' : `are known from clock ${firstTick} on`;
  const otherNames = histories.slice(1).map(formatMinionKey);
  return [
    `Its memberships ${coverage}.`,
    ...(otherNames.length > 0
      ? [`It was moved or renamed, so the list includes ${otherNames.join(', ')}.`]
      : []),
    ...histories.flatMap(({ states }) => describeGaps('the minion', states)),
  ];
}

/**
 * Returns the pillars that the scopes deliver, plus those they delivered until they were moved, hidden or no longer
 * referenced, by pid.
 * @param everDelivered all versions that the scopes have delivered
 */
function withPreviouslyDelivered(
  current: ReasonByPillar,
  everDelivered: ReasonByPillar,
  past: PastVersions,
): Map<string, [PillarRecord, ExposureReason]> {
  const byPid = new Map([...current].map((entry) => [entry[0].pid, entry]));
  for (const [version, reason] of everDelivered) {
    const pillar = past.currentByPid.has(version.pid) ? past.currentByPid.get(version.pid) : version;
    if (pillar === undefined || byPid.has(pillar.pid)) continue;
    byPid.set(pillar.pid, [pillar, reason === 'referred' ? reason : 'former-scope']);
  }
  return byPid;
}

/** Returns the fields that the scopes once delivered, and that have since left their pillars. */
function findRemovedFields(
  everDelivered: ReasonByPillar,
  { currentByPid, fieldIdsByVersion }: PastVersions,
): Map<string, ExposureReason[]> {
  const removedFields = new Map<string, ExposureReason[]>();
  for (const version of [...everDelivered.keys()].filter(({ pid }) => currentByPid.has(pid))) {
    const removedIds = new Set(fieldIdsByVersion.get(version)).difference(
      new Set(listSecretFieldIds(currentByPid.get(version.pid))),
    );
    for (const id of removedIds) removedFields.set(id, ['former-scope']);
  }
  return removedFields;
}

const ALL_PAST_TICKS: TickRange = { from: 0, until: Number.MAX_SAFE_INTEGER };

/** Returns the states that overlap a span, along with the overlap. Each state also covers any gap before it. */
function findOverlappingStates<R>(
  states: readonly RecordState<R>[],
  within: TickRange = { from: 0, until: Infinity },
) {
  return states.flatMap(({ record, end }, i) => {
    const from = Math.max(within.from, states[i - 1]?.end?.tick ?? 0);
    const until = Math.min(within.until, end?.tick ?? Infinity);
    return from < until ? [{ record, span: { from, until } }] : [];
  });
}

function markReached(reached: ReachedScopes, key: string, { until }: TickRange): void {
  reached.set(key, reached.get(key) === true || until === Infinity);
}

function describeGaps(label: string, states: readonly RecordState<{ tick: number }>[]): string[] {
  return states.flatMap(({ end }, i) => {
    const next = states[i + 1]?.record.tick;
    if (end === undefined || end.isDeleted || end.tick === next) return [];
    return [
      `The history of ${label} has a gap from clock ${end.tick}${next === undefined ? ' on' : ` to ${next}`}.`,
    ];
  });
}

/** Collects the ancestors that a collection had while the minion was a member. */
function createAncestorCollector(store: Store) {
  const cache = new Map<string, readonly RecordState<CollectionRecord>[]>();
  const visited = new Set<string>();
  const reached: ReachedScopes = new Map();
  const gaps: string[] = [];
  const readStates = async (id: string) => {
    const states = cache.get(id) ?? (await store.readStates('collections', id));
    if (!cache.has(id)) gaps.push(...describeGaps(`collection ${id}`, states));
    cache.set(id, states);
    return states;
  };
  const addWithAncestors = async (id: string, within: TickRange): Promise<void> => {
    const key = `${id} ${within.from} ${within.until}`;
    if (visited.has(key)) return;
    visited.add(key);
    markReached(reached, id, within);
    for (const { record, span } of findOverlappingStates(await readStates(id), within))
      if (record.parentId !== undefined) await addWithAncestors(record.parentId, span);
  };
  return { reached, gaps, readStates, addWithAncestors };
}

import {
  type FileScope,
  formatFileScope,
  formatQuantity,
  formatSchemaId,
  type SchemaTarget,
  toIsoTime,
} from '@colonnade/contracts';
import {
  type ChangeKey,
  type EstateStore,
  getExplicitCollections,
  type PillarRecord,
  type PillarVersion,
  type RecordState,
  type RecordsWithHistory,
  type RepositoryRecord,
} from '@colonnade/estate-store';
import { stringifyCanonical, valuesEqualWithKeyOrder } from '@colonnade/value';
import { getVersionVerb } from '@colonnade/value/changes';
import { describeFieldPath } from '@colonnade/value/outline';
import { describePillarenv } from '../estate/describe-pillarenv.ts';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import { toComparableSchemaValue } from '../estate/schema-form.ts';
import { iterateProposals, type Proposal } from '../estate/stored-proposals.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { listSealedIds } from '../secrets/sealed-ids.ts';
import { toPillarFileForm } from './file-form.ts';
import { findPillarScope, type OwnedEstate, toScopedPillarKey } from './owned-estate.ts';
import { wasCollectionOutsideRepository } from './past-secrets.ts';

// A record has drifted if its file form differs from the one last pulled or applied.

type Store = Pick<
  EstateStore,
  | 'snapshot'
  | 'readScopePage'
  | 'getVersion'
  | 'getVersionBefore'
  | 'listVersions'
  | 'readStates'
  | 'readReasons'
  | 'listProposals'
>;

/** A pillar, a schema or, if neither is set, the collection or minion itself. */
export type DriftSubject = {
  scope: FileScope;
  pillar?: { name: string; pillarenv: string };
  schema?: SchemaTarget;
};

/**
 * The changes that the files already reflect: every tick through `upTo`, plus the tick of their last apply. They don't
 * reflect other writes between the two.
 */
export type DriftBaseline = { upTo: number; applied: number | undefined };

/** A write that made a record drift. `tick` is missing if the history doesn't show it. */
type DriftCause = {
  verb: string;
  by?: string | undefined;
  atMs?: number | undefined;
  tick?: number;
  isMove?: boolean;
};

const UNKNOWN_CAUSE: readonly DriftCause[] = [
  { verb: 'possibly changed; the history does not go back to the last pull' },
];
const PIDS_PER_PAGE = 500;
const VERSIONS_PER_PAGE = 100;
/** Earlier writes are only counted, with the names of their authors. */
const MAX_LISTED_WRITES = 5;

export function getDriftBaseline(repository: RepositoryRecord | undefined, seenTick: number): DriftBaseline {
  return { upTo: Math.max(seenTick, repository?.comparedTick ?? 0), applied: repository?.appliedTick };
}

export function isInBaseline({ upTo, applied }: DriftBaseline, tick: number): boolean {
  return tick <= upTo || tick === applied;
}

/**
 * Yields the subjects that have drifted, each with a sentence saying who changed it, when and why. `wasMoved` is true if
 * someone renamed or moved a pillar to or from that place.
 */
export async function* findDrift<S extends DriftSubject>(
  store: Store,
  estate: OwnedEstate,
  baseline: DriftBaseline,
  subjects: readonly S[],
): AsyncGenerator<{ subject: S; detail: string; wasMoved: boolean }> {
  const { changed } = await readClockAndChangedKeys(store, { ...estate.clock, tick: baseline.upTo });
  const keys = changed === 'all' ? undefined : new Set<string>(changed);
  const candidates = subjects.filter((subject) => {
    const tick = findCurrentRecord(estate, subject)?.tick;
    if (tick === undefined && subject.schema !== undefined) return true;
    return tick === undefined ? (keys?.has(toChangeKey(subject)) ?? true) : !isInBaseline(baseline, tick);
  });
  let emergencies: Map<number, Proposal> | undefined;
  for (const [pillarenv, group] of Map.groupBy(candidates, ({ pillar }) => pillar?.pillarenv)) {
    const names = new Set(group.flatMap(({ pillar }) => pillar?.name ?? []));
    const past =
      pillarenv === undefined ? undefined : await readBaselinePillars(store, baseline, pillarenv, names);
    for (const subject of group) {
      const baselineVersion = past?.versionsByName.get(subject.pillar?.name ?? '');
      if (
        baselineVersion &&
        (await wasCollectionOutsideRepository(
          store,
          estate,
          subject.scope,
          Math.max(baselineVersion.tick, baseline.upTo),
        ))
      )
        past?.versionsByName.delete(baselineVersion.name);
      const causes = await (past === undefined
        ? findRecordDriftCauses(store, estate, baseline, subject)
        : findPillarDriftCauses(
            store,
            estate,
            past,
            subject,
            findCurrentRecord(estate, subject) as PillarRecord | undefined,
          ));
      if (causes.length === 0) continue;
      emergencies ??= await readEmergencies(store);
      const detail = await describeDrift(store, subject, causes, emergencies);
      yield { subject, detail, wasMoved: causes.some(({ isMove }) => isMove) };
    }
  }
}

function findCurrentRecord(
  estate: OwnedEstate,
  { scope, pillar, schema }: DriftSubject,
): { tick: number } | undefined {
  if (schema !== undefined) return estate.schemas.get(formatSchemaId(schema));
  if (pillar !== undefined) return estate.pillars.get(toScopedPillarKey(scope, pillar.name))?.pillar;
  return scope.kind === 'minion'
    ? estate.minions.get(formatMinionKey(scope))
    : estate.collections.get(scope.id);
}

function toChangeKey({ scope, pillar }: DriftSubject): ChangeKey {
  if (pillar !== undefined) return `scope:${pillar.pillarenv}`;
  return scope.kind === 'minion' ? `minion:${scope.master}/${scope.id}` : 'collections';
}

type BaselinePillars = {
  upTo: number;
  /** The baseline versions of the pillars that have changed since, keyed by name. */
  versionsByName: Map<string, PillarVersion>;
  /** Whether a deletion since the baseline may have been trimmed from the history. */
  hasGap: boolean;
};

async function readBaselinePillars(
  store: Store,
  baseline: DriftBaseline,
  pillarenv: string,
  names: Set<string>,
): Promise<BaselinePillars> {
  const { upTo, applied } = baseline;
  const past: BaselinePillars = { upTo, versionsByName: new Map(), hasGap: false };
  let after: string | undefined;
  do {
    const page = await store.readScopePage(pillarenv, {
      pids: undefined,
      at: upTo,
      after,
      limit: PIDS_PER_PAGE,
    });
    past.hasGap ||= !isInBaseline(baseline, page.historyFloor.tick);
    for (const [pid, marks] of Map.groupBy(page.marks, (mark) => mark.pid)) {
      if (marks.every(({ tick }) => tick <= upTo) || !marks.some(({ name }) => names.has(name))) continue;
      const earlier = marks.findLast(({ tick }) => tick <= upTo);
      const appliedVersion =
        applied !== undefined && applied > upTo ? await store.getVersion(pid, applied) : undefined;
      const version = appliedVersion ?? (earlier && (await store.getVersion(pid, earlier.tick)));
      if (version !== undefined && version.op !== 'delete' && version.pillarenv === pillarenv)
        past.versionsByName.set(version.name, version);
      // The pillar's first versions were trimmed, so it may have been here at the baseline.
      past.hasGap ||= version === undefined && marks[0]?.op !== 'create';
    }
    after = page.next;
  } while (after !== undefined);
  return past;
}

async function findPillarDriftCauses(
  store: Store,
  estate: OwnedEstate,
  past: BaselinePillars,
  { pillar: address }: DriftSubject,
  current: PillarRecord | undefined,
): Promise<readonly DriftCause[]> {
  const baselineVersion = past.versionsByName.get(address?.name ?? '');
  if (baselineVersion === undefined && current === undefined) return past.hasGap ? UNKNOWN_CAUSE : [];
  if (baselineVersion !== undefined && current !== undefined && hasSameForm(baselineVersion, current))
    return [];
  const isHere = ({ op, name, pillarenv }: PillarVersion) =>
    op !== 'delete' && name === address?.name && pillarenv === address.pillarenv;
  const causes: DriftCause[] = [];
  // The pillar may have been deleted or moved away, and another one put in its place.
  for (const pid of new Set([baselineVersion?.pid ?? [], current?.pid ?? []].flat())) {
    let previous = pid === baselineVersion?.pid ? baselineVersion : undefined;
    for await (const version of iterateVersionsAfter(store, pid, previous?.tick ?? past.upTo)) {
      const previousHere = previous !== undefined && isHere(previous) ? previous : undefined;
      // Rotations also create versions, but they don't cause drift.
      const differs =
        previousHere === undefined
          ? isHere(version)
          : !isHere(version) || !hasSameForm(previousHere, version);
      if (differs && baselineVersion === undefined && causes.length === 0 && version.op === 'update')
        return UNKNOWN_CAUSE;
      const { updatedBy: by, updatedAtMs: atMs, tick } = version;
      const isSealed = previous?.purged && !version.purged && version.isSecret && version.op === 'update';
      const move = differs ? await describeMove(store, estate, pid, version, isHere(version)) : undefined;
      if (move !== undefined) causes.push({ verb: move, by, atMs, tick, isMove: true });
      else if (differs)
        causes.push({ verb: isSealed ? 'sealed' : getVersionVerb(version, previous), by, atMs, tick });
      // A replacement alone is not drift, but it belongs in the list of changes since the pull.
      else if (previousHere !== undefined && hasNewSecret(previousHere, version))
        causes.push({ verb: 'given a new secret', by, atMs, tick });
      previous = version;
    }
  }
  return causes.length === 0 ? UNKNOWN_CAUSE : causes.sort((a, b) => (a.tick ?? 0) - (b.tick ?? 0));
}

/** Says where a pillar came from or went to. Returns undefined if the version left it in its place. */
async function describeMove(
  store: Store,
  estate: OwnedEstate,
  pid: string,
  version: PillarVersion,
  hasArrived: boolean,
): Promise<string | undefined> {
  if (version.op !== 'move' && version.op !== 'restore') return undefined;
  const previous = await store.getVersionBefore(pid, version.tick);
  if (previous === undefined || previous.op === 'delete') return undefined;
  const direction = hasArrived ? 'from' : 'to';
  const other = hasArrived ? previous : version;
  const name = previous.name === version.name ? undefined : describeFieldPath([], other.name);
  if (previous.pillarenv === version.pillarenv) return name && `renamed ${direction} ${name}`;
  if (estate.isForTeam && !(await isInRepository(store, estate, other)))
    return `moved ${direction} a scope outside the repository`;
  return `moved ${direction} ${name === undefined ? '' : `${name} in `}${describePillarenv(other.pillarenv)}`;
}

async function isInRepository(store: Store, estate: OwnedEstate, version: PillarVersion): Promise<boolean> {
  const scope = findPillarScope(version, estate);
  if (scope === undefined || !estate.isOwned(scope)) return false;
  return !(await wasCollectionOutsideRepository(store, estate, scope, version.tick));
}

async function* iterateVersionsAfter(store: Store, pid: string, tick: number): AsyncGenerator<PillarVersion> {
  for (let after: number | undefined = tick; after !== undefined;) {
    const page: readonly PillarVersion[] = await store.listVersions(pid, { after, limit: VERSIONS_PER_PAGE });
    yield* page;
    after = page.at(-1)?.tick;
  }
}

function hasSameForm(version: PillarVersion, other: PillarRecord): boolean {
  if (version.purged) return false;
  const left = toPillarFileForm(version);
  const right = toPillarFileForm(other);
  return left.hidden === right.hidden && valuesEqualWithKeyOrder(left.form, right.form);
}

function hasNewSecret(before: PillarVersion, after: PillarVersion): boolean {
  const previousIds = new Set(listSealedIds(before).map(({ id }) => id));
  return listSealedIds(after).some(({ id }) => !previousIds.has(id));
}

function findRecordDriftCauses(
  store: Store,
  estate: OwnedEstate,
  baseline: DriftBaseline,
  { scope, schema }: DriftSubject,
): Promise<readonly DriftCause[]> {
  if (schema !== undefined)
    return findCausesInStates(store.readStates('schemas', formatSchemaId(schema)), baseline, (state) =>
      state === undefined ? '' : stringifyCanonical(toComparableSchemaValue(state)),
    );
  if (scope.kind === 'minion')
    return findCausesInStates(store.readStates('minions', formatMinionKey(scope)), baseline, (minion) =>
      minion === undefined ? '' : getExplicitCollections(minion).join(),
    );
  return findCausesInStates(readOwnStates(store, estate, baseline, scope.id), baseline, (collection) =>
    JSON.stringify(
      collection ? [collection.name, collection.parentId, !estate.isForTeam && collection.rule] : null,
    ),
  );
}

/** Returns a collection's states, without those of other teams' collections that had its ID before. */
async function readOwnStates(store: Store, estate: OwnedEstate, { upTo }: DriftBaseline, id: string) {
  const states = await store.readStates('collections', id);
  for (const [index, { record, end }] of states.entries()) {
    if (end?.isDeleted && end.tick <= upTo) continue;
    const tick = Math.max(record.tick, upTo);
    if (!(await wasCollectionOutsideRepository(store, estate, { kind: 'collection', id }, tick)))
      return states.slice(index);
  }
  return [];
}

/** @param toForm is called with undefined for a record that does not exist */
async function findCausesInStates<R extends RecordsWithHistory['minions' | 'collections' | 'schemas']>(
  pendingStates: Promise<readonly RecordState<R>[]>,
  baseline: DriftBaseline,
  toForm: (record: R | undefined) => string,
): Promise<readonly DriftCause[]> {
  const states = await pendingStates;
  const baselineIndex = states.findLastIndex(({ record }) => isInBaseline(baseline, record.tick));
  const { record: baselineRecord, end } = states[baselineIndex] ?? {};
  const hasEnded = end !== undefined && isInBaseline(baseline, end.tick);
  if (hasEnded && !end.isDeleted) return UNKNOWN_CAUSE;
  let form = toForm(hasEnded ? undefined : baselineRecord);
  const last = states.at(-1);
  if (toForm(last?.end === undefined ? last?.record : undefined) === form) return [];
  const causes: DriftCause[] = [];
  const addIfChanged = (record: R | undefined, cause: DriftCause) => {
    if (toForm(record) !== form) causes.push(cause);
    form = toForm(record);
  };
  for (const [i, { record, end: stateEnd }] of states.entries()) {
    const replaced = states[i - 1]?.end;
    if (i > baselineIndex)
      addIfChanged(
        record,
        replaced?.isDeleted === false ? { ...replaced, verb: 'changed' } : toCreationCause(record),
      );
    if (i >= baselineIndex && stateEnd?.isDeleted) addIfChanged(undefined, { ...stateEnd, verb: 'deleted' });
  }
  return causes.length === 0 ? UNKNOWN_CAUSE : causes;
}

function toCreationCause(record: RecordsWithHistory['minions' | 'collections' | 'schemas']): DriftCause {
  const { tick } = record;
  if ('document' in record) return { verb: 'created', by: record.updatedBy, atMs: record.updatedAtMs, tick };
  return { verb: 'created', by: 'registeredBy' in record ? record.registeredBy : undefined, tick };
}

/** An emergency's record is stored with its write, and remembers that tick once an acknowledgment has changed it. */
async function readEmergencies(store: Store): Promise<Map<number, Proposal>> {
  const emergencies = await Array.fromAsync(iterateProposals(store, 'overridden'));
  return new Map(emergencies.map((emergency) => [emergency.writtenTick ?? emergency.tick, emergency]));
}

function describeEmergency(emergency: Proposal | undefined): string {
  if (emergency === undefined) return '';
  const { id, ended } = emergency;
  return `, proposal ${id}, ${ended === undefined ? 'not acknowledged' : `acknowledged by ${ended.by}`}`;
}

async function describeDrift(
  store: Store,
  { scope, pillar, schema }: DriftSubject,
  causes: readonly DriftCause[],
  emergencies: ReadonlyMap<number, Proposal>,
): Promise<string> {
  const name = schema
    ? `the schema of ${describeFieldPath([], schema.name)}`
    : pillar && describeFieldPath([], pillar.name);
  const label = name === undefined ? formatFileScope(scope) : `${name} in ${formatFileScope(scope)}`;
  const earlier = causes.slice(0, -MAX_LISTED_WRITES);
  const listed = causes.slice(-MAX_LISTED_WRITES);
  const reasons = await store.readReasons(listed.flatMap(({ tick }) => tick ?? []));
  const getEmergencySuffix = ({ tick = 0 }: DriftCause) => (emergencies.has(tick) ? ' in an emergency' : '');
  const writes = listed.map((cause) => {
    const { verb, by, atMs, tick } = cause;
    if (tick === undefined) return verb;
    return [
      verb,
      getEmergencySuffix(cause),
      by === undefined ? '' : ` by ${by}`,
      atMs === undefined ? '' : ` at ${toIsoTime(atMs)}`,
      ` (clock ${tick}${describeEmergency(emergencies.get(tick))})`,
      reasons.has(tick) ? `: ${reasons.get(tick)}` : '',
    ].join('');
  });
  const authors = new Set(
    earlier.map((cause) => `${cause.by ?? 'an unknown user'}${getEmergencySuffix(cause)}`),
  );
  const earlierSummary = `changed ${formatQuantity(earlier.length, 'time')} by ${[...authors].join(', ')}`;
  return `${label} was ${[...(earlier.length > 0 ? [earlierSummary] : []), ...writes].join('; then ')}`;
}

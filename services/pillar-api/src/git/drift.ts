import { type FileScope, nameScope, type SchemaPlace, schemaIdOf } from '@colonnade/contracts';
import {
  type ChangeKey,
  type EstateStore,
  namedCollections,
  type PillarRecord,
  type PillarVersion,
  type RecordsWithHistory,
  type RepositoryRecord,
  type State,
} from '@colonnade/estate-store';
import { canonicalText, valuesIdentical } from '@colonnade/value';
import { showPath } from '@colonnade/value/outline';
import { readChanges } from '../estate/read-snapshot.ts';
import { schemaForm } from '../estate/schema-form.ts';
import { viewTime } from '../estate/view-fields.ts';
import { keyOf } from '../minions/reach.ts';
import { pillarForm } from './file-form.ts';
import { type OwnedEstate, placeOf } from './owned-estate.ts';

// A record has drifted if its file form differs from the one last pulled or applied.

type Store = Pick<
  EstateStore,
  'snapshot' | 'readScopePage' | 'getVersion' | 'listVersions' | 'readStates' | 'readReasons'
>;

/** A pillar, a schema or, if neither is set, the collection or minion itself. */
export type Subject = {
  scope: FileScope;
  pillar?: { name: string; pillarenv: string };
  schema?: SchemaPlace;
};

/**
 * The changes that the files already reflect: every tick through `upTo`, plus the tick of their last apply. They don't
 * reflect other writes between the two.
 */
export type Baseline = { upTo: number; applied: number | undefined };

/** The write that caused a record to drift. `tick` is missing if the history doesn't show it. */
type Culprit = { verb: string; by?: string | undefined; atMs?: number | undefined; tick?: number };

const UNKNOWN: Culprit = { verb: 'possibly changed; the history does not go back to the last pull' };
const PIDS_AT_ONCE = 500;
const VERSIONS_SEARCHED = 100;

export function baselineOf(repository: RepositoryRecord | undefined, seen: number): Baseline {
  return { upTo: Math.max(seen, repository?.comparedTick ?? 0), applied: repository?.appliedTick };
}

function knows({ upTo, applied }: Baseline, tick: number): boolean {
  return tick <= upTo || tick === applied;
}

/** Yields the subjects that have drifted, each with a sentence saying who changed it and why. */
export async function* findDrift<S extends Subject>(
  store: Store,
  estate: OwnedEstate,
  baseline: Baseline,
  subjects: readonly S[],
): AsyncGenerator<{ subject: S; detail: string }> {
  const { changed } = await readChanges(store, { ...estate.clock, tick: baseline.upTo });
  const keys = changed === 'all' ? undefined : new Set<string>(changed);
  const suspects = subjects.filter((subject) => {
    const tick = currentOf(estate, subject)?.tick;
    if (tick === undefined && subject.schema !== undefined) return true;
    return tick === undefined ? (keys?.has(changeKeyOf(subject)) ?? true) : !knows(baseline, tick);
  });
  for (const [pillarenv, some] of Map.groupBy(suspects, ({ pillar }) => pillar?.pillarenv)) {
    const names = new Set(some.flatMap(({ pillar }) => pillar?.name ?? []));
    const past = pillarenv === undefined ? undefined : await readPast(store, baseline, pillarenv, names);
    for (const subject of some) {
      const culprit = await (past === undefined
        ? judgeRecord(store, baseline, subject)
        : judgePillar(store, past, subject, currentOf(estate, subject) as PillarRecord | undefined));
      if (culprit !== undefined) yield { subject, detail: await describe(store, subject, culprit) };
    }
  }
}

function currentOf(estate: OwnedEstate, { scope, pillar, schema }: Subject): { tick: number } | undefined {
  if (schema !== undefined) return estate.schemas.get(schemaIdOf(schema));
  if (pillar !== undefined) return estate.pillars.get(placeOf(scope, pillar.name))?.pillar;
  return scope.kind === 'minion' ? estate.minions.get(keyOf(scope)) : estate.collections.get(scope.id);
}

function changeKeyOf({ scope, pillar }: Subject): ChangeKey {
  if (pillar !== undefined) return `scope:${pillar.pillarenv}`;
  return scope.kind === 'minion' ? `minion:${scope.master}/${scope.id}` : 'collections';
}

type Past = {
  upTo: number;
  /** The baseline versions of the pillars that have changed since, keyed by name. */
  known: Map<string, PillarVersion>;
  /** Whether a deletion since the baseline may have been trimmed from the history. */
  hasGap: boolean;
};

async function readPast(
  store: Store,
  baseline: Baseline,
  pillarenv: string,
  names: Set<string>,
): Promise<Past> {
  const { upTo, applied } = baseline;
  const past: Past = { upTo, known: new Map(), hasGap: false };
  let after: string | undefined;
  do {
    const page = await store.readScopePage(pillarenv, {
      pids: undefined,
      at: upTo,
      after,
      limit: PIDS_AT_ONCE,
    });
    past.hasGap ||= !knows(baseline, page.historyFloor.tick);
    for (const [pid, marks] of Map.groupBy(page.marks, (mark) => mark.pid)) {
      if (marks.every(({ tick }) => tick <= upTo) || !marks.some(({ name }) => names.has(name))) continue;
      const earlier = marks.findLast(({ tick }) => tick <= upTo);
      const written =
        applied !== undefined && applied > upTo ? await store.getVersion(pid, applied) : undefined;
      const version = written ?? (earlier && (await store.getVersion(pid, earlier.tick)));
      if (version !== undefined && version.op !== 'delete' && version.pillarenv === pillarenv)
        past.known.set(version.name, version);
      // The pillar's first versions were trimmed, so it may have been here at the baseline.
      past.hasGap ||= version === undefined && marks[0]?.op !== 'create';
    }
    after = page.next;
  } while (after !== undefined);
  return past;
}

async function judgePillar(
  store: Store,
  past: Past,
  { pillar: place }: Subject,
  now: PillarRecord | undefined,
): Promise<Culprit | undefined> {
  const known = past.known.get(place?.name ?? '');
  const pid = known?.pid ?? now?.pid;
  if (pid === undefined) return past.hasGap ? UNKNOWN : undefined;
  if (known !== undefined && now !== undefined && hasSameForm(known, now)) return undefined;
  const isHere = ({ op, name, pillarenv }: PillarVersion) =>
    op !== 'delete' && name === place?.name && pillarenv === place.pillarenv;
  // Later rotations also create versions, but they don't cause drift.
  const later = await store.listVersions(pid, { after: known?.tick ?? past.upTo, limit: VERSIONS_SEARCHED });
  const first = later.find((one) => (known ? !isHere(one) || !hasSameForm(known, one) : isHere(one)));
  if (first === undefined || (known === undefined && first.op === 'update')) return UNKNOWN;
  const verb = {
    create: 'created',
    update: 'changed',
    delete: 'deleted',
    move: 'moved',
    restore: 'restored',
  };
  return { verb: verb[first.op], by: first.updatedBy, atMs: first.updatedAtMs, tick: first.tick };
}

function hasSameForm(known: PillarVersion, other: PillarRecord): boolean {
  if (known.purged) return false;
  const [left, right] = [pillarForm(known), pillarForm(other)];
  return left.hidden === right.hidden && valuesIdentical(left.form, right.form);
}

function judgeRecord(
  store: Store,
  baseline: Baseline,
  { scope, schema }: Subject,
): Promise<Culprit | undefined> {
  if (schema !== undefined)
    return judgeStates(store.readStates('schemas', schemaIdOf(schema)), baseline, (one) =>
      one === undefined ? '' : canonicalText(schemaForm(one)),
    );
  if (scope.kind === 'minion')
    return judgeStates(store.readStates('minions', keyOf(scope)), baseline, (minion) =>
      minion === undefined ? '' : namedCollections(minion).join(),
    );
  return judgeStates(store.readStates('collections', scope.id), baseline, (collection) =>
    JSON.stringify(collection ? [collection.name, collection.parentId, collection.rule] : null),
  );
}

/** @param formOf is called with undefined for a record that does not exist */
async function judgeStates<R extends RecordsWithHistory['minions' | 'collections' | 'schemas']>(
  reading: Promise<readonly State<R>[]>,
  baseline: Baseline,
  formOf: (record: R | undefined) => string,
): Promise<Culprit | undefined> {
  const states = await reading;
  const at = states.findLastIndex(({ record }) => knows(baseline, record.tick));
  const { record: known, end } = states[at] ?? {};
  const hasEnded = end !== undefined && knows(baseline, end.tick);
  if (hasEnded && !end.isDeleted) return UNKNOWN;
  const form = formOf(hasEnded ? undefined : known);
  const last = states.at(-1);
  if (formOf(last?.end === undefined ? last?.record : undefined) === form) return undefined;
  const next = states.findIndex(({ record }, i) => i > at && formOf(record) !== form);
  const { record } = states[next] ?? {};
  const { by, atMs, tick, isDeleted = true } = (record === undefined ? last : states[next - 1])?.end ?? {};
  if (record === undefined) return { verb: 'deleted', by, atMs, tick };
  if (!isDeleted) return { verb: 'changed', by, atMs, tick };
  if ('document' in record)
    return { verb: 'created', by: record.updatedBy, atMs: record.updatedAtMs, tick: record.tick };
  return {
    verb: 'created',
    by: 'registeredBy' in record ? record.registeredBy : undefined,
    tick: record.tick,
  };
}

async function describe(store: Store, { scope, pillar, schema }: Subject, { verb, by, atMs, tick }: Culprit) {
  const name = schema ? `the schema of ${showPath([], schema.name)}` : pillar && showPath([], pillar.name);
  const what = name === undefined ? nameScope(scope) : `${name} in ${nameScope(scope)}`;
  if (tick === undefined) return `${what} was ${verb}`;
  const reason = (await store.readReasons([tick])).get(tick);
  return [
    `${what} was ${verb}`,
    by === undefined ? '' : ` by ${by}`,
    atMs === undefined ? '' : ` at ${viewTime(atMs)}`,
    ` (clock ${tick})`,
    reason === undefined ? '' : `: ${reason}`,
  ].join('');
}

// Finds what protected minions can request after a change, besides their merged pillars. A minion can request a task,
// or one scope without its overrides, and those can be written without approval until a protected minion has them.
import { hash } from 'node:crypto';
import { ENC_MARKER, formatShortList, isServiceMember, minionEnv, readOutline } from '@colonnade/contracts';
import {
  isLiveTask,
  type Mutation,
  type PillarFilter,
  type PillarRecord,
  type ProtectionRecord,
  readHasVetoHook,
  servesGenerations,
  type TaskRecord,
} from '@colonnade/estate-store';
import { stringifyOrdered, type ValueObject } from '@colonnade/value';
import { type ComparedMinion, streamAffectedMinions } from '../effects/affected-minions.ts';
import { mapBeforeAfter } from '../effects/before-after.ts';
import type { WatcherFactory } from '../effects/effects.ts';
import { type EstateDiff, readEstateDiff } from '../effects/estate-diff.ts';
import { findReferenceTargets } from '../effects/reference-graph.ts';
import { reachesMinions } from '../effects/simulate-mutations.ts';
import { type Estate, iterateRows } from '../estate/estate.ts';
import { isMinionGeneratedPillar } from '../generated-values/slots.ts';
import { formatMinionKey } from '../minions/reach.ts';
import type { SecretVersionResolver } from './secret-ids.ts';

type Store = Estate['store'];

/** A scope or a task, named as in `collection web`. */
type Source = `${'collection' | 'environment' | 'minion' | 'task'} ${string}`;

export type GainedScopesAndTasks = {
  /** Identifies the contents of each gained scope and task. */
  contents: string[];
  /** Identifies which of them each minion gains. */
  minions: { key: string; tick: number; rows: string }[];
  notes: string[];
};

/** A hash of the pillars that count in a source, and their names. */
type SourceContent = { digest: string; names: string[] };

const MAX_LISTED_NAMES = 50;

/**
 * Finds the scopes and live tasks that protected minions gain, and that their protections have not been guarding.
 * @param includesTask leaves out the tasks that a team may not read
 * @throws ColonnadeError `unavailable`
 */
export async function findGainedScopesAndTasks(
  store: Store,
  protections: readonly ProtectionRecord[],
  mutations: readonly Mutation[],
  watch: WatcherFactory,
  secretIds: SecretVersionResolver,
  includesTask: (task: TaskRecord) => Promise<boolean> = async () => true,
): Promise<GainedScopesAndTasks> {
  await using view = await store.openView();
  const change = await readEstateDiff(view, mutations);
  const watcher = watch(change);
  const members = watcher.hypotheticalMembers.filter(watcher.shouldWatch);
  for await (const page of streamAffectedMinions(view, change, []))
    members.push(...page.filter(watcher.shouldWatch));

  const tasks = members.length === 0 ? [] : await readLiveTasks(store, includesTask);
  const finders = protections.map((protection) => createGainFinder(protection, change, tasks));
  const contents = new Map<Source, SourceContent | undefined>();
  const minions: GainedScopesAndTasks['minions'] = [];
  const entering: ComparedMinion['minion'][] = [];
  for (const member of members) {
    const gainedSources = [...new Set(finders.flatMap((find) => find(member)))].sort();
    for (const source of gainedSources)
      if (!contents.has(source)) contents.set(source, await hashSource(store, source, secretIds));
    if (gainedSources.some((source) => source.startsWith('minion '))) entering.push(member.minion);
    const rows = gainedSources.filter((source) => contents.get(source) !== undefined).join();
    if (rows !== '' && member.minion.id !== '')
      minions.push({ key: formatMinionKey(member.minion), tick: member.stored?.tick ?? 0, rows });
  }
  const nonEmptySources = [...contents].flatMap(([source, content]) =>
    content ? [{ source, ...content }] : [],
  );
  return {
    contents: nonEmptySources.map(({ source, digest }) => `${source} ${digest}`).sort(),
    minions,
    notes: [
      ...buildSourceNotes(nonEmptySources.map(({ source }) => source).sort()),
      ...buildOwnPillarNotes(entering, contents),
      ...(await buildGenerationNotes(store, entering)),
    ],
  };
}

export async function readLiveTasks(
  store: Store,
  includesTask: (task: TaskRecord) => Promise<boolean>,
): Promise<TaskRecord[]> {
  const lists = (['created', 'running'] as const).map((state) =>
    Array.fromAsync(iterateRows((page) => store.listTasks({ state }, page))),
  );
  const tasks: TaskRecord[] = [];
  for (const task of (await Promise.all(lists)).flat())
    if (isLiveTask(task, Date.now()) && (await includesTask(task))) tasks.push(task);
  return tasks;
}

/**
 * Returns a function that lists what a minion gains under one protection. A minion that enters the protection gains
 * everything it has.
 */
export function createGainFinder(
  { collection: protectedRoot }: ProtectionRecord,
  { fleets }: EstateDiff,
  tasks: readonly TaskRecord[],
): (member: ComparedMinion) => Source[] {
  const trees = mapBeforeAfter(fleets, ({ tree }) => tree);
  const isGuarded = (id: string) =>
    protectedRoot === undefined ||
    trees[0].branch(id).includes(protectedRoot) ||
    trees[0].branch(protectedRoot).includes(id);
  const unguarded = tasks.filter(({ collections }) => !collections.some(isGuarded));
  return ({ minion, stored, collections }) => {
    const [collectionsBefore, collectionsAfter] = mapBeforeAfter(
      trees,
      (tree, side) => new Set(collections[side].flatMap(tree.branch)),
    );
    if (protectedRoot !== undefined && !collectionsAfter.has(protectedRoot)) return [];
    const isEntering =
      stored === undefined || (protectedRoot !== undefined && !collectionsBefore.has(protectedRoot));
    const joined = [...collectionsAfter].filter(
      (id) => (isEntering || !collectionsBefore.has(id)) && !isGuarded(id),
    );
    const [envsBefore, envsAfter] = mapBeforeAfter(fleets, ({ envs }) => envs.get(minion.master) ?? []);
    const reaches = (task: TaskRecord) =>
      task.collections.some((id) => joined.includes(id)) ||
      (isEntering && task.minions.some((target) => formatMinionKey(target) === formatMinionKey(minion)));
    return [
      ...joined.map((id) => `collection ${id}` as const),
      ...envsAfter
        .filter((env) => isEntering || !envsBefore.includes(env))
        .map((env) => `environment ${env}` as const),
      ...(isEntering && minion.id !== '' ? [`minion ${minionEnv(minion.id, minion.master)}` as const] : []),
      ...(isServiceMember(minion) ? [] : unguarded).filter(reaches).map(({ id }) => `task ${id}` as const),
    ];
  };
}

/**
 * Hashes a source's pillars in a way that ignores rewraps and scheduled rotations. A minion's generated value counts
 * only once a user has changed it, because it may be generated at any time. Returns undefined if nothing counts.
 */
async function hashSource(
  store: Store,
  source: Source,
  secretIds: SecretVersionResolver,
): Promise<SourceContent | undefined> {
  const filter = toPillarFilter(source);
  const allPillars = await Array.fromAsync(iterateRows((page) => store.listPillars(filter, page)));
  const pillars = allPillars.filter((pillar) => pillar.tgtType === 'task' || reachesMinions(pillar));
  await secretIds.prepare(pillars);
  const texts = pillars.map((pillar) => serializePillar(secretIds.identify(pillar)));
  const names = pillars.map(({ name }) => name);
  for (const generatedPillar of allPillars.filter(
    (pillar) => !reachesMinions(pillar) && isMinionGeneratedPillar(pillar),
  )) {
    const replacedTick = await secretIds.findReplacement(generatedPillar);
    if (replacedTick > 0) {
      texts.push(stringifyOrdered([generatedPillar.name, replacedTick]));
      names.push(generatedPillar.name);
    }
  }
  if (texts.length === 0) return undefined;
  return { digest: hash('sha256', JSON.stringify(texts.sort())), names: names.sort() };
}

function toPillarFilter(source: Source): PillarFilter {
  const kind = source.slice(0, source.indexOf(' '));
  const id = source.slice(kind.length + 1);
  if (kind === 'collection' || kind === 'task') return { tgtTypes: [kind], tgtId: id };
  return { tgtTypes: [kind === 'minion' ? kind : 'root'], pillarenv: id };
}

function serializePillar(pillar: PillarRecord): string {
  const { pillarenv, name, value, isSecret } = pillar;
  const outline = findReferenceTargets(pillar) && readOutline(value);
  if (outline) return stringifyOrdered([pillarenv, name, 'outline', outline.value]);
  const envelope = isSecret ? ((value as ValueObject)[ENC_MARKER] as ValueObject | undefined) : undefined;
  return stringifyOrdered([pillarenv, name, isSecret, envelope?.ct_b64 ?? value]);
}

function buildSourceNotes(sources: readonly Source[]): string[] {
  const buildNote = (kind: string, formatNote: (names: string) => string) => {
    const ids = sources
      .filter((source) => source.startsWith(`${kind} `))
      .map((source) => source.slice(kind.length + 1));
    return ids.length === 0 ? [] : [formatNote(formatNames(ids))];
  };
  return [
    ...buildNote(
      'task',
      (ids) =>
        `Protected minions gain live tasks, whose pillars the effects do not show: ${ids}. Review each with "colonnade task get ID".`,
    ),
    ...buildNote(
      'collection',
      (ids) =>
        `Protected minions can also request the overridden values of these collections: ${ids}. Review them with "colonnade pillar list --collection ID" and "colonnade pillar get".`,
    ),
  ];
}

/** A merged pillar omits hidden pillars, and doesn't show whether a secret is inherited or the minion's own. */
function buildOwnPillarNotes(
  entering: readonly ComparedMinion['minion'][],
  contents: ReadonlyMap<Source, SourceContent | undefined>,
): string[] {
  const descriptions = entering.flatMap((minion) => {
    const ownContent = contents.get(`minion ${minionEnv(minion.id, minion.master)}`);
    return ownContent === undefined ? [] : [`${formatMinionKey(minion)} (${formatNames(ownContent.names)})`];
  });
  if (descriptions.length === 0) return [];
  return [
    `Newly protected minions have pillars of their own, which may be hidden or override inherited secrets: ${formatNames(descriptions)}. Review them with "colonnade pillar get" and "colonnade pillar reveal".`,
  ];
}

async function buildGenerationNotes(
  store: Store,
  entering: readonly ComparedMinion['minion'][],
): Promise<string[]> {
  const nameLists: string[] = [];
  for (const [master, minions] of Map.groupBy(entering, (minion) => minion.master))
    if (
      !isServiceMember({ master }) &&
      servesGenerations(await store.getMaster(master), await readHasVetoHook(store))
    )
      nameLists.push(formatNames(minions.map(formatMinionKey)));
  return nameLists.map(
    (names) =>
      `These minions keep their last accepted generation until the hooks accept a new one, and it may have values that this plan does not show: ${names}. Check that "colonnade explain" lists nothing as not accepted yet.`,
  );
}

function formatNames(names: readonly string[]): string {
  return formatShortList(names, MAX_LISTED_NAMES);
}

// Compares an open proposal with the writes that came after it. Nothing is stored, so the result is always current.
import {
  type ChangeRow,
  type Outline,
  type ProposalChangeRow,
  type ProposalView,
  parseEnv,
} from '@colonnade/contracts';
import {
  getExplicitCollections,
  listKids,
  type Mutation,
  type PillarDraft,
  type PillarRecord,
  type PillarVersion,
  parseProposedWrite,
  type RecordsWithHistory,
} from '@colonnade/estate-store';
import { buildValueChangeDisplay, formatInlineChange } from '@colonnade/value/changes';
import { formatReference, type PathStep } from '@colonnade/value/outline';
import { readMinions, readStoredPillars } from '../effects/estate-diff.ts';
import { getExistingPid, getMutatedMinionKey, getNewValue } from '../effects/simulate-mutations.ts';
import { describePillarenv } from '../estate/describe-pillarenv.ts';
import type { Estate } from '../estate/estate.ts';
import { getMinionPath } from '../estate/estate-events.ts';
import { batchKeys } from '../estate/key-batches.ts';
import type { ProposalContent, RecordChange } from '../estate/pipeline-types.ts';
import { readMinionScopePillars } from '../generated-values/find-slots.ts';
import { isMinionGeneratedPillar } from '../generated-values/slots.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { AUTO_REGISTRATION_AUTHOR } from '../minions/register-minion.ts';
import { buildRecordChanges } from '../pipeline/records.ts';
import { describeChanges, describePillarChange } from './describe.ts';
import { readEmergencyIds } from './emergencies.ts';
import { type Proposal, viewProposal } from './proposal.ts';
import { isOnlyRotated, replayEdits } from './replay.ts';

type Store = Estate['store'];
export type OutdatedReason = NonNullable<ProposalView['outdated']>;

/** A pillar that has changed without making the proposal outdated. `outline` is set if the proposal edits it. */
export type CompatiblyChangedPillar = { present: PillarRecord; outline?: Outline };

export type ProposalFreshness =
  | { outdated: OutdatedReason }
  | { outdated?: undefined; overtaken: ReadonlyMap<string, CompatiblyChangedPillar> };

/** How many later versions to search for the one that made a proposal outdated. */
const MAX_VERSIONS_SEARCHED = 100;
const MAX_NOTES = 10;

/** Returns a proposal's view, which says whether it is outdated. */
export async function viewProposalWithFreshness(store: Store, proposal: Proposal): Promise<ProposalView> {
  const view = viewProposal(proposal);
  const text = proposal.state === 'open' ? await store.getProposalContent(proposal.id) : undefined;
  const content =
    text === undefined ? undefined : await withAutoRegisteredMinions(store, parseProposedWrite(text));
  const { outdated } = content === undefined ? {} : await compareWithCurrent(store, proposal, content);
  return outdated === undefined ? view : { ...view, waiting: false, outdated };
}

/**
 * Describes an outdated proposal's changes, comparing each pillar with the version that it was based on.
 * @param canReadAll whether a pillar's current version may stand in for one that the history has lost. It may have
 * moved to a place that others cannot read
 * @param isShown filters the other records, which are compared with the current ones
 */
export async function describeChangesFromBase(
  store: Store,
  { mutations }: ProposalContent,
  canReadAll: boolean,
  isShown: (record: RecordChange) => boolean = () => true,
): Promise<ProposalChangeRow[]> {
  const pillars = new Map<string, PillarRecord | undefined>();
  for (const mutation of mutations) {
    const pid = getExistingPid(mutation);
    if (pid === undefined) continue;
    const base = await store.getVersion(pid, ('expectTick' in mutation && mutation.expectTick) || 0);
    if (base === undefined || base.purged)
      pillars.set(pid, canReadAll ? await store.getPillar(pid) : undefined);
    else if (base.op !== 'delete') pillars.set(pid, base);
  }
  const records = await buildRecordChanges(store, mutations, { pillars });
  const shownRecords = records.filter((record) => record.kind === 'pillar' || isShown(record));
  return await describeChanges(store, shownRecords);
}

/**
 * Describes how the pillars of an outdated proposal have changed since it was made, so that its author doesn't undo
 * those changes unawares. The notes contain values, so they are only for callers who may read the proposal's changes.
 * @param canRead leaves out the pillars that have moved out of a team's reach
 */
export async function buildOutdatedNotes(
  store: Store,
  { mutations }: ProposalContent,
  canRead: (pillar: PillarRecord) => boolean = () => true,
): Promise<string[]> {
  const pillars = await readStoredPillars(store, mutations);
  const notes: string[] = [];
  for (const mutation of mutations) {
    const current = pillars.get(getExistingPid(mutation) ?? '');
    const tick = 'expectTick' in mutation ? mutation.expectTick : undefined;
    if (current === undefined || tick === undefined || tick === current.tick || !canRead(current)) continue;
    const base = await store.getVersion(current.pid, tick);
    if (base !== undefined && !base.purged)
      notes.push(...describePillarChange(base, current).map(buildRowNote));
    if (notes.length > MAX_NOTES) return [...notes.slice(0, MAX_NOTES), 'Other values have changed too.'];
  }
  return notes;
}

function buildRowNote(row: ChangeRow): string {
  const { op, path, scope, secret } = row;
  const values = secret || op === 'delete' ? '' : formatInlineChange(buildValueChangeDisplay(row));
  const verb = { create: 'added to', update: 'changed in', delete: 'removed from' }[op];
  return `Since this was proposed, ${path} was ${verb} ${scope}${values === '' ? '.' : `: ${values}`}`;
}

/**
 * A new host may boot before its proposal is applied, and its master then registers it. As long as that record is
 * empty, the proposal updates it instead of creating one.
 */
export async function withAutoRegisteredMinions(
  store: Store,
  content: ProposalContent,
): Promise<ProposalContent> {
  const isNew = (mutation: Mutation) => mutation.kind === 'minion.put' && mutation.expect === 'absent';
  const keys = content.mutations.filter(isNew).flatMap((mutation) => getMutatedMinionKey(mutation) ?? []);
  const ticks = new Map<string | undefined, number>();
  const paths = new Set<string>();
  for await (const batch of batchKeys(keys))
    for (const [key, minion] of await store.pickMinions(batch)) {
      if (minion?.registeredBy !== AUTO_REGISTRATION_AUTHOR || getExplicitCollections(minion).length > 0)
        continue;
      if (!(await readMinionScopePillars(store, minion)).every(isMinionGeneratedPillar)) continue;
      ticks.set(key, minion.tick);
      paths.add(getMinionPath(minion));
    }
  if (ticks.size === 0) return content;
  return {
    ...content,
    mutations: content.mutations.map((mutation) =>
      isNew(mutation)
        ? ({ ...mutation, expect: ticks.get(getMutatedMinionKey(mutation)) ?? 'absent' } as Mutation)
        : mutation,
    ),
    events: content.events.map((event) =>
      event.type === 'minion.registered' && paths.has(event.subject)
        ? { ...event, type: 'minion.updated' }
        : event,
    ),
  };
}

/** Finds the first later write that a proposal conflicts with, or else the pillars that it must be replayed on. */
export async function compareWithCurrent(
  store: Store,
  proposal: Proposal,
  content: ProposalContent,
): Promise<ProposalFreshness> {
  const { mutations } = content;
  const pillars = await readStoredPillars(store, mutations);
  const minions = await readMinions(
    store,
    mutations.flatMap((mutation) => getMutatedMinionKey(mutation) ?? []),
  );
  const overtaken = new Map<string, CompatiblyChangedPillar>();
  for (const mutation of mutations) {
    const pid = getExistingPid(mutation);
    const key = getMutatedMinionKey(mutation);
    if (key !== undefined && 'expect' in mutation && isAsExpected(minions.get(key), mutation.expect))
      continue;
    if (pid === undefined) {
      const outdated = await compareRecord(store, mutation);
      if (outdated !== undefined) return { outdated };
      continue;
    }
    // Edits from git are not replayed, because that would hide drift.
    const canReplay = proposal.repository === undefined;
    const comparison = await comparePillar(store, mutation, pillars.get(pid), canReplay);
    if (comparison !== undefined && 'why' in comparison) return { outdated: comparison };
    if (comparison !== undefined) overtaken.set(pid, comparison);
  }
  const unreplayedMutations = mutations.filter((mutation) => !overtaken.has(getExistingPid(mutation) ?? ''));
  const outdated =
    (await compareNewPillars(store, mutations)) ?? (await findBarredKey(store, unreplayedMutations));
  return outdated === undefined ? { overtaken } : { outdated };
}

async function comparePillar(
  store: Store,
  mutation: Mutation,
  present: PillarRecord | undefined,
  canReplay: boolean,
): Promise<OutdatedReason | CompatiblyChangedPillar | undefined> {
  const pid = getExistingPid(mutation) ?? '';
  const tick = 'expectTick' in mutation ? mutation.expectTick : undefined;
  if (tick === undefined || tick === (present ?? (await store.getVersion(pid)))?.tick) return undefined;
  const base = await store.getVersion(pid, tick);
  if (base === undefined || base.purged)
    return {
      why: 'one of its pillars has changed, and the history no longer has the version that it was based on',
    };

  /** @returns the path of the conflict, if there is one */
  const checkVersion = (version: PillarRecord): readonly PathStep[] | CompatiblyChangedPillar => {
    if (version.name !== base.name || version.pillarenv !== base.pillarenv) return [];
    const isRotated = isOnlyRotated(base, version);
    if (mutation.kind === 'pillar.delete' || mutation.kind === 'pillar.purge')
      return isRotated ? { present: version } : [];
    if (mutation.kind !== 'pillar.update' || 'deferred' in mutation || !(canReplay || isRotated)) return [];
    const outline = replayEdits(base, mutation, version);
    return 'conflict' in outline ? outline.conflict : { present: version, outline };
  };
  const verdict = present === undefined ? [] : checkVersion(present);
  if ('present' in verdict) return verdict;
  const laterVersions = await store.listVersions(pid, { after: tick, limit: MAX_VERSIONS_SEARCHED });
  const cause = laterVersions.find(
    (version) => version.op === 'delete' || !('present' in checkVersion(version)),
  );
  const record = formatPillarLocation(base, verdict);
  if (cause === undefined) return buildOutdatedReason(record, 'changed', undefined);
  const emergencies = await readEmergencyIds(store, [cause]);
  const getEmergencySuffix = (version: PillarVersion) =>
    emergencies.has(version.tick) ? ' in an emergency' : '';
  const outdated = buildOutdatedReason(record, getOperationVerb(cause), {
    by: cause.updatedBy,
    tick: cause.tick,
  });
  const writes = [outdated.why + getEmergencySuffix(cause)];
  const last = await store.getVersion(pid);
  // The pillar may have moved to a place that the proposal's author cannot read.
  if (last !== undefined && last.tick > cause.tick && last.pillarenv === base.pillarenv)
    writes.push(
      `${last.updatedBy} last ${getOperationVerb(last)} the pillar at clock ${last.tick}${getEmergencySuffix(last)}`,
    );
  return { ...outdated, why: writes.join(', and ') };
}

function getOperationVerb({ op }: PillarVersion): string {
  return op === 'delete' ? 'deleted' : op === 'move' ? 'moved' : 'changed';
}

async function compareRecord(store: Store, mutation: Mutation): Promise<OutdatedReason | undefined> {
  if (!('expect' in mutation)) return undefined;
  const [kind = ''] = mutation.kind.split('.');
  const { id = '' } = ('record' in mutation ? mutation.record : mutation) as { id?: string };
  const { expect } = mutation;
  if (kind === 'repository' || kind === 'protection') {
    const current = await (kind === 'repository' ? store.getRepository(id) : store.getProtection(id));
    if (isAsExpected(current, expect)) return undefined;
    return buildOutdatedReason(`the ${kind} ${id}`, current === undefined ? 'deleted' : 'changed', current);
  }
  if (kind !== 'minion' && kind !== 'collection' && kind !== 'master' && kind !== 'schema') return undefined;
  return await compareRecordStates(store, `${kind}s`, getMutatedMinionKey(mutation) ?? id, expect);
}

/** A new pillar needs its place to be free, and its collection or minion to exist. */
async function compareNewPillars(
  store: Store,
  mutations: readonly Mutation[],
): Promise<OutdatedReason | undefined> {
  const created = mutations.flatMap((mutation) => (mutation.kind === 'pillar.create' ? mutation.record : []));
  const written = new Set(
    mutations.map((mutation) =>
      mutation.kind === 'collection.put'
        ? mutation.record.id
        : (getExistingPid(mutation) ?? getMutatedMinionKey(mutation)),
    ),
  );
  for (const [pillarenv, pillars] of Map.groupBy(created, (pillar) => pillar.pillarenv)) {
    for await (const name of batchKeys(pillars.map((pillar) => pillar.name))) {
      const existing = (await store.pickPillars({ pillarenv: [pillarenv], name })).find(
        ({ pid }) => !written.has(pid),
      );
      if (existing !== undefined)
        return buildOutdatedReason(formatPillarLocation(existing), 'wrote', {
          by: existing.updatedBy,
          tick: existing.tick,
        });
    }
    const env = parseEnv(pillarenv);
    if (env.kind !== 'collection' && env.kind !== 'minion') continue;
    const key =
      env.kind === 'minion' ? formatMinionKey({ master: env.master, id: env.minionId }) : env.collectionId;
    const outdated = written.has(key)
      ? undefined
      : await compareRecordStates(store, `${env.kind}s`, key, undefined);
    if (outdated !== undefined) return outdated;
  }
  return undefined;
}

/** A rewrap skips proposals, so their key version can be barred while they are open. */
async function findBarredKey(
  store: Store,
  mutations: readonly Mutation[],
): Promise<OutdatedReason | undefined> {
  const kids = listKids(mutations.map(getNewValue));
  const barred = kids.length === 0 ? [] : await store.readClosedKids();
  const kid = kids.find((candidate) => barred.includes(candidate));
  return kid === undefined
    ? undefined
    : { why: `its secrets are encrypted with the barred key version ${kid}` };
}

async function compareRecordStates(
  store: Store,
  table: keyof RecordsWithHistory,
  key: string,
  expect: number | 'absent' | undefined,
): Promise<OutdatedReason | undefined> {
  const states = await store.readStates(table, key);
  const last = states.at(-1);
  const current = last?.end === undefined ? last?.record : undefined;
  if (isAsExpected(current, expect)) return undefined;
  const record = `the ${table.slice(0, -1)} ${key}`;
  if (expect === 'absent') return buildOutdatedReason(record, 'created', current);
  const { end } = (current && states.find((state) => state.record.tick === expect)) ?? last ?? {};
  return buildOutdatedReason(record, current === undefined ? 'deleted' : 'changed', end ?? current);
}

function isAsExpected(record: { tick?: number } | undefined, expect: number | 'absent' | undefined): boolean {
  return expect === 'absent'
    ? record === undefined
    : record !== undefined && record.tick === (expect ?? record.tick);
}

function formatPillarLocation({ name, pillarenv }: PillarDraft, path: readonly PathStep[] = []): string {
  return `${formatReference(name, path)} in ${describePillarenv(pillarenv)}`;
}

function buildOutdatedReason(
  record: string,
  verb: string,
  cause: { by?: string; tick: number } | undefined,
): OutdatedReason {
  const { by, tick: clock } = cause ?? {};
  const description = by === undefined ? `${record} was ${verb}` : `${by} ${verb} ${record}`;
  return { why: clock === undefined ? description : `${description} at clock ${clock}`, record, by, clock };
}

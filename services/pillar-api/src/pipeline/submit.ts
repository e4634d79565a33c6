// The pipeline for every change to the estate: complete, compare, check, gate, run hooks, commit, notify.

import {
  AUDIT_AUTHOR,
  AUDIT_PROPOSAL,
  ColonnadeError,
  detailsOf,
  type WriteOutcome,
} from '@colonnade/contracts';
import type { Clearance, EstateStore, Mutation } from '@colonnade/estate-store';
import { noteChange, notePillars, noteRecords } from '../estate/audit-changes.ts';
import type { Estate, Written } from '../estate/estate.ts';
import { endOfTrial } from '../estate/held.ts';
import {
  type Change,
  type Gate,
  NoEmergency,
  type Offered,
  type Outcome,
  type Write,
} from '../estate/pipeline-types.ts';
import { annotate, currentNote, noteResult } from '../estate/reasons.ts';
import type { Lifecycle } from '../minions/lifecycle.ts';
import { isOutdated, settleAll, settleMinion, writeRuled } from '../minions/membership/settle.ts';
import { checkPillar } from './checks/records.ts';
import { createKnownClock } from './clock.ts';
import { commit, writeBatch } from './commit.ts';
import { type EvaluateParts, evaluateMinions, evaluateRecords, findSkipped, withRuled } from './evaluate.ts';
import { eventsOf } from './events.ts';
import { predictHolds } from './foresee.ts';
import { mayChangeMemberships } from './memberships.ts';
import { deletesCollection, openStage } from './stage.ts';
import { createTurns } from './turns.ts';

type Parts = Omit<EvaluateParts, 'clock'> & {
  store: EstateStore;
  lifecycle: Lifecycle;
  createGate(estate: Pick<Estate, 'store' | 'write'>): Gate;
  /** Describes a write for a caller who asked. It runs before the commit, because it compares both states. */
  describeWrite(change: Change, outcome: Outcome): Promise<WriteOutcome | undefined>;
  /** The maximum number of mutations in one store transaction. */
  maxMutations: number;
  /** Wakes the jobs. A bulk change does not list all of its mutations. */
  onWritten(mutations: readonly Mutation[], isBulk: boolean): void;
  /** Asks the background job to finish updating rule-based memberships. */
  onUnsettled(): void;
  /** Logs the error that stopped the checks of an emergency, which proceeds without them. */
  onChecksFailed(error: unknown): void;
};

/** Limits on the number and duration of attempts when other writes land between a change's checks and its commit. */
const TRIES = 20;
const TRY_MS = 60_000;
/** Starting with this attempt, commit first and update the rule-based memberships afterward. */
const DEFERRING_TRY = 5;

export function createEstate(given: Parts): Estate {
  const { store, lifecycle } = given;
  const clock = createKnownClock(store);
  const parts = { ...given, clock };
  const turns = createTurns();

  const submit: Estate['submit'] = async (wanted) => {
    const { change, outcome, written, described } = await checkAndCommit(wanted);
    clock.note(written.clock);
    if (described !== undefined && !written.replayed) change.actor.onOutcome?.(described);
    await afterCommit(change, outcome);
    return written;
  };

  /** Starts over if another write lands between the checks and the commit. */
  async function checkAndCommit(wanted: Parameters<Estate['submit']>[0]) {
    const endMs = performance.now() + TRY_MS;
    const isRebuilt = typeof wanted === 'function';
    using turn = new DisposableStack();
    let hasTurn = false;
    const hooks = { haveRun: false };
    let isOrdinary = false;
    let described: WriteOutcome | undefined;
    for (let tried = 1; ; tried += 1) {
      const asked = isRebuilt ? await wanted() : wanted;
      const change: Change = isOrdinary ? { ...asked, actor: { ...asked.actor, way: 'write' } } : asked;
      const outcome = await evaluate(change, !isOrdinary && (isRebuilt || tried === 1));
      const refusal = outcome.faults.find(({ isRefused }) => isRefused);
      if (refusal !== undefined) throw refusal.error;
      // Describe the same mutations only once, so that a retry is as quick as any other write.
      if (change.actor.onOutcome !== undefined && (isRebuilt || tried === 1))
        described = await parts.describeWrite(change, outcome);
      const { basis } = outcome;
      if (basis !== undefined && !hasTurn) await turns.giveWay(basis);
      const committed = defersMembers(change, outcome, tried)
        ? { ...outcome, ruled: writeRuled([]) }
        : outcome;
      try {
        return { change, outcome, described, written: await pass(change, committed, hooks) };
      } catch (thrown) {
        if (thrown instanceof NoEmergency) {
          isOrdinary = true;
          continue;
        }
        const mayPass = isRebuilt ? isOvertaken(thrown) : mayPassUnchanged(change, committed, thrown);
        if (!mayPass || tried >= TRIES || performance.now() > endMs) throw thrown;
        if (basis === undefined || !isRaced(thrown)) continue;
        if (!hasTurn) turn.use(await turns.take(basis));
        hasTurn = true;
        await clock.read();
      }
    }
  }

  /** Returns the outcome, including all of its events. */
  async function evaluate(change: Change, isFresh: boolean): Promise<Outcome> {
    const { previewed, showsEffects } = change;
    let outcome = isFresh ? previewed : undefined;
    if (outcome === undefined) {
      // If the user has already seen the effects, keep the same memberships and repeat only the checks.
      const records = (showsEffects && previewed) || (await evaluateRecords(parts, change));
      outcome = await evaluateMinions(parts, { ...change, showsEffects: false }, records);
    }
    return { ...outcome, events: eventsOf(change, outcome) };
  }

  async function preview(change: Change): Promise<Outcome> {
    const records = await evaluateRecords(parts, change);
    // Only the store can tell whether the records that a proposal touches have changed since it was made.
    const tried = change.proposal && (await tryOut(change, records, {})).protections;
    const outcome = await evaluateMinions(parts, change, records);
    if (tried !== undefined)
      return { ...outcome, held: (await store.listProtections()).filter(({ id }) => tried.includes(id)) };
    if (!change.showsEffects) return outcome;
    const { held, faults } = await predictHolds(store, withRuled(outcome));
    return { ...outcome, held, faults: [...outcome.faults, ...faults] };
  }

  /**
   * Whether to update rule-based memberships right after the commit, because they keep changing or don't fit in the
   * transaction.
   */
  function defersMembers({ bulk }: Change, { mutations, ruled }: Outcome, tried: number): boolean {
    if (ruled.mutations.length === 0 || mutations.some(deletesCollection)) return false;
    const count = (bulk?.stage?.count() ?? mutations.length) + ruled.mutations.length;
    return tried >= DEFERRING_TRY || count > parts.maxMutations;
  }

  function pass(change: Change, outcome: Outcome, hooks: { haveRun: boolean }): Promise<Written> {
    const { door, actor, bulk, proposal } = change;
    const write = async (clearance: Clearance, also?: Write) => {
      if (!clearance.isTrial) hooks.haveRun ||= await askHooks(change, outcome, clearance);
      return await commit(store, change, outcome, clearance, also);
    };
    if (door === 'automatic') return write({ isAutomatic: true });
    if (proposal !== undefined) return write({ passes: proposal.passes ?? [] }, proposal.ending);
    // Leave rule-based memberships out of the proposal, because they are recomputed when it is applied.
    const offer = (): Offered => {
      const { mutations, events } = outcome;
      // The author's permissions are unknown by the time the proposal is applied, so record now whether it may be
      // forced.
      const isForced = actor.force && outcome.skipped.includes('references');
      return { content: { mutations, events, door, isForced }, more: 0 };
    };
    return gate({
      actor,
      offer: bulk?.offer ?? offer,
      findSkipped: () => findSkipped(parts, change, outcome),
      commit: write,
    });
  }

  function tryOut(change: Change, outcome: Outcome, clearance: Clearance) {
    return endOfTrial(commit(store, change, outcome, { ...clearance, isTrial: true }));
  }

  /**
   * A hook may drain a host, so run hooks only for a deletion that would otherwise succeed. A move is not a deletion.
   * @returns whether the hooks have run, so that a later attempt doesn't run them again
   */
  async function askHooks(change: Change, outcome: Outcome, clearance: Clearance): Promise<boolean> {
    const { request } = change.actor;
    const deletion = outcome.mutations.find((one) => one.kind === 'minion.delete');
    if (deletion === undefined || request === undefined) return false;
    if (!outcome.events.some(({ type }) => type === 'minion.deleted')) return false;
    const trial = await tryOut(change, outcome, clearance);
    if (trial.protections.length > 0) throw trial;
    const minion = await store.getMinion(deletion.master, deletion.id);
    if (minion === undefined) return false;
    await lifecycle.beforeDeletion(minion, request.principal.sub, request.call);
    return true;
  }

  async function afterCommit(change: Change, outcome: Outcome): Promise<void> {
    const { actor, bulk } = change;
    parts.onWritten(bulk === undefined ? withRuled(outcome) : [], bulk !== undefined);
    if (change.door !== 'automatic') noteWritten(change);
    notePillars(outcome.events, outcome.mutations);
    if (change.proposal !== undefined && bulk === undefined) noteRecords(outcome.mutations);
    for (const audited of bulk?.audited ?? []) noteChange(audited);
    // The change is already stored, so a failure from here on must not fail the request.
    await settle(actor.name, outcome, bulk !== undefined).catch(parts.onUnsettled);
  }

  /** Reconciles memberships, because a rule and a minion that were written concurrently may have missed each other. */
  async function settle(by: string, { mutations, changesRules }: Outcome, isBulk: boolean): Promise<void> {
    if (changesRules || (isBulk && mutations.some(mayChangeMemberships)))
      return void (await settleAll(estate, by));
    for (const one of mutations)
      if (one.kind === 'minion.put' || one.kind === 'inventory.put')
        await settleMinion(estate, one.record.master, one.record.id, by);
  }

  const estate: Estate = {
    store,
    submit,
    preview,
    openStage() {
      const stage = openStage(store);
      return { ...stage, add: (some) => parts.checkSyntax(some).then(() => stage.add(some)) };
    },
    checkPillar: (asked, pillar) => checkPillar(parts, asked, pillar),
    incarnation: async () => (await clock.read()).incarnation,
    async write({ by, mutations, events = [] }) {
      const written = await writeBatch(store, { by, mutations, events });
      parts.onWritten(mutations, false);
      return written;
    },
  };
  const gate = parts.createGate(estate);
  return estate;
}

function noteWritten({ actor, proposal }: Change): void {
  if (proposal !== undefined) annotate({ [AUDIT_AUTHOR]: actor.name });
  // An emergency write that overrode nothing leaves no record, and counts as an ordinary write.
  const isEmergency = actor.way === 'emergency' && currentNote(AUDIT_PROPOSAL) !== undefined;
  noteResult(proposal !== undefined ? 'applied' : isEmergency ? 'emergency' : 'written');
}

function isRaced(thrown: unknown): boolean {
  return detailsOf(thrown, 'raced') !== undefined;
}

/** Whether another write has changed or created a record since the change was built. */
function isOvertaken(thrown: unknown): boolean {
  if (!(thrown instanceof ColonnadeError)) return false;
  return thrown.code === 'precondition_failed' || thrown.code === 'already_exists' || isRaced(thrown);
}

/** Whether the same mutations might succeed after the pipeline completes and checks them again. */
function mayPassUnchanged({ proposal, showsEffects }: Change, { ruled }: Outcome, thrown: unknown): boolean {
  // A proposal must be planned again, because its approvals are tied to its effects.
  if (proposal !== undefined) return false;
  return isRaced(thrown) || (!showsEffects && ruled.mutations.length > 0 && isOutdated(thrown));
}

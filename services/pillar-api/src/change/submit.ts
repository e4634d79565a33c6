// The one way into the estate: complete, compare, check, gate, ask the hooks, commit, tell.
import { ColonnadeError, detailsOf } from '@colonnade/contracts';
import { type Clearance, type EstateStore, HeldError, type Mutation } from '@colonnade/estate-store';
import { noteChange, notePillars } from '../estate/audit-changes.ts';
import type { Change, Gate, Offered, Outcome, Write } from '../estate/change.ts';
import type { Estate, Written } from '../estate/estate.ts';
import type { Lifecycle } from '../minions/lifecycle.ts';
import { isOutdated, settleAll, settleMinion, writeRuled } from '../minions/membership/settle.ts';
import { checkPillar } from './checks/records.ts';
import { createKnownClock } from './clock.ts';
import { commit, writeBatch } from './commit.ts';
import { type EvaluateParts, evaluateMinions, evaluateRecords, withRuled } from './evaluate.ts';
import { eventsOf } from './events.ts';
import { foreseeHeld } from './foresee.ts';
import { mayChangeMemberships } from './memberships.ts';
import { deletesCollection, openStage } from './stage.ts';
import { createTurns } from './turns.ts';

type Parts = Omit<EvaluateParts, 'clock'> & {
  store: EstateStore;
  lifecycle: Lifecycle;
  createGate(estate: Pick<Estate, 'store' | 'write'>): Gate;
  /** How many mutations one transaction of the store takes. */
  maxMutations: number;
  /** Wakes the jobs. A bulk change does not list all of its mutations. */
  onWritten(mutations: readonly Mutation[], isBulk: boolean): void;
  /** Asks the job to finish the memberships by rule. */
  onUnsettled(): void;
};

/** How often a change is evaluated while the minions that it affects keep changing. */
const TRIES = 5;
/** How often, and for how long, a change that keeps losing races to other processes is checked again. */
const RACE_TRIES = 20;
const RACE_MS = 60_000;

export function createEstate(given: Parts): Estate {
  const { store, lifecycle } = given;
  const clock = createKnownClock(store);
  const parts = { ...given, clock };
  const turns = createTurns();

  async function submit(change: Change, previewed?: Outcome): Promise<Written> {
    const { written, outcome } = await checkAndCommit(change, previewed);
    clock.note(written.clock);
    await tell(change, outcome);
    return written;
  }

  /** Starts over if another write gets in between the checks and the commit. */
  async function checkAndCommit(change: Change, previewed?: Outcome) {
    const endMs = performance.now() + RACE_MS;
    using turn = new DisposableStack();
    let hasTurn = false;
    for (let tried = 1; ; tried += 1) {
      const outcome = await evaluate(change, previewed, tried);
      const refusal = outcome.faults.find(({ isRefused }) => isRefused);
      if (refusal !== undefined) throw refusal.error;
      const { basis } = outcome;
      if (basis !== undefined && !hasTurn) await turns.giveWay(basis);
      // Members that do not fit the transaction, or that keep changing, join their rule after the commit.
      const isDeferred = (tried >= TRIES && previewed === undefined) || isTooLarge(change, outcome);
      try {
        const written = await pass(change, isDeferred ? { ...outcome, ruled: writeRuled([]) } : outcome);
        return { written, outcome };
      } catch (thrown) {
        if (basis === undefined || detailsOf(thrown, 'raced') === undefined) {
          const hasOldMembers = outcome.ruled.mutations.length > 0 && isOutdated(thrown);
          if (!hasOldMembers || previewed !== undefined || tried >= TRIES) throw thrown;
          continue;
        }
        if (!mayRepeat(change) || tried === RACE_TRIES || performance.now() > endMs) throw thrown;
        if (!hasTurn) turn.use(await turns.take(basis));
        hasTurn = true;
        await clock.read();
      }
    }
  }

  async function evaluate(change: Change, previewed: Outcome | undefined, tried: number): Promise<Outcome> {
    if (previewed === undefined)
      return await evaluateMinions(parts, change, await evaluateRecords(parts, change));
    // The caller has staged these records and shown their effects, so only the checks are repeated.
    return tried === 1
      ? previewed
      : await evaluateMinions(parts, { ...change, showsEffects: false }, previewed);
  }

  async function preview(change: Change): Promise<Outcome> {
    const records = await evaluateRecords(parts, change);
    // Only the store can tell whether the records of a proposal are still as it expects them.
    const tried = change.proposal && (await tryOut(change, records, {})).protections;
    const outcome = await evaluateMinions(parts, change, records);
    if (tried !== undefined)
      return { ...outcome, held: (await store.listProtections()).filter(({ id }) => tried.includes(id)) };
    if (!change.showsEffects) return outcome;
    const { held, faults } = await foreseeHeld(store, withRuled(outcome));
    return { ...outcome, held, faults: [...outcome.faults, ...faults] };
  }

  function isTooLarge({ bulk }: Change, { mutations, ruled }: Outcome): boolean {
    const count = (bulk?.stage?.count() ?? mutations.length) + ruled.mutations.length;
    return count > parts.maxMutations && !mutations.some(deletesCollection);
  }

  function pass(change: Change, outcome: Outcome): Promise<Written> {
    const { door, actor, bulk, proposal } = change;
    const write = async (clearance: Clearance, also?: Write) => {
      if (!clearance.isTrial) await askHooks(change, outcome, clearance);
      return await commit(store, change, outcome, clearance, also);
    };
    if (door === 'automatic') return write({ isAutomatic: true });
    if (proposal !== undefined) return write({ passes: proposal.passes ?? [] }, proposal.ending);
    // Memberships by rule stay out of a proposal, because its apply finds them again.
    const offer = (): Offered => {
      const events = eventsOf(change, outcome);
      // The apply does not know the author's rights, so it may force only what the author could.
      const isForced = actor.force && outcome.skipped.includes('references');
      return { content: { mutations: outcome.mutations, events, door, isForced }, more: 0 };
    };
    return gate({ actor, offer: bulk?.offer ?? offer, commit: write });
  }

  /** Has the store make the write and undo it. @throws what else the write would throw */
  async function tryOut(change: Change, outcome: Outcome, clearance: Clearance): Promise<HeldError> {
    const ended = await commit(store, change, outcome, { ...clearance, isTrial: true }).catch((thrown) => {
      if (thrown instanceof HeldError) return thrown;
      throw thrown;
    });
    if (ended instanceof HeldError) return ended;
    throw new ColonnadeError('internal', 'the store has kept a trial');
  }

  /** A hook may drain a host, so it runs only for a deletion that nothing else stops. A move deletes no host. */
  async function askHooks(change: Change, outcome: Outcome, clearance: Clearance): Promise<void> {
    const { request } = change.actor;
    const deletion = outcome.mutations.find((one) => one.kind === 'minion.delete');
    if (deletion === undefined || request === undefined) return;
    if (!eventsOf(change, outcome).some(({ type }) => type === 'minion.deleted')) return;
    const trial = await tryOut(change, outcome, clearance);
    if (trial.protections.length > 0) throw trial;
    const minion = await store.getMinion(deletion.master, deletion.id);
    if (minion !== undefined) await lifecycle.beforeDeletion(minion, request.principal.sub, request.call);
  }

  async function tell(change: Change, outcome: Outcome): Promise<void> {
    const { actor, bulk } = change;
    parts.onWritten(bulk === undefined ? withRuled(outcome) : [], bulk !== undefined);
    notePillars(eventsOf(change, outcome));
    for (const audited of bulk?.audited ?? []) noteChange(audited);
    // The change is stored, so a failure from here on must not fail its request.
    await settle(actor.name, outcome, bulk !== undefined).catch(parts.onUnsettled);
  }

  /** A rule and a minion that were written at the same moment have not seen each other. */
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

/**
 * A proposal must be planned again, because its approvals bind its effects. A staged emergency already holds the
 * record that the gate would add again.
 */
function mayRepeat({ proposal, bulk, actor }: Change): boolean {
  return proposal === undefined && (bulk === undefined || actor.way !== 'emergency');
}

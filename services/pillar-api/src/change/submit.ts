// The one way into the estate: complete, compare, check, gate, ask the hooks, commit, tell.
import { ColonnadeError } from '@colonnade/contracts';
import { type Clearance, type EstateStore, HeldError, type Mutation } from '@colonnade/estate-store';
import { noteChange, notePillars } from '../estate/audit-changes.ts';
import type { Change, Gate, Offered, Outcome, Write } from '../estate/change.ts';
import type { Estate, Written } from '../estate/estate.ts';
import { readChanges } from '../estate/read-snapshot.ts';
import type { Lifecycle } from '../minions/lifecycle.ts';
import { isOutdated, settleAll, settleMinion, writeRuled } from '../minions/membership/settle.ts';
import { checkPillar } from './checks/records.ts';
import { commit, writeBatch } from './commit.ts';
import { type EvaluateParts, evaluateMinions, evaluateRecords, withRuled } from './evaluate.ts';
import { eventsOf } from './events.ts';
import { foreseeHeld } from './foresee.ts';
import { mayChangeMemberships } from './memberships.ts';
import { deletesCollection, openStage } from './stage.ts';

type Parts = EvaluateParts & {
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

export function createEstate(parts: Parts): Estate {
  const { store, lifecycle } = parts;

  async function submit(change: Change, previewed?: Outcome): Promise<Written> {
    for (let tried = 1; ; tried += 1) {
      const outcome =
        previewed ?? (await evaluateMinions(parts, change, await evaluateRecords(parts, change)));
      const refusal = outcome.faults.find(({ isRefused }) => isRefused);
      if (refusal !== undefined) throw refusal.error;
      // Members that do not fit the transaction, or that keep changing, join their rule after the commit.
      const isDeferred = tried === TRIES || isTooLarge(change, outcome);
      try {
        const written = await pass(change, isDeferred ? { ...outcome, ruled: writeRuled([]) } : outcome);
        await tell(change, outcome);
        return written;
      } catch (thrown) {
        const isRaced = outcome.ruled.mutations.length > 0 && isOutdated(thrown);
        if (!isRaced || previewed !== undefined || tried === TRIES) throw thrown;
      }
    }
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
      return { content: { mutations: outcome.mutations, events, door, isForced: actor.force }, more: 0 };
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
    openStage: () => openStage(store),
    checkPillar: (asked, pillar) => checkPillar(parts, asked, pillar),
    incarnation: async () => (await readChanges(store)).clock.incarnation,
    async write({ by, mutations, events = [] }) {
      const written = await writeBatch(store, { by, mutations, events });
      parts.onWritten(mutations, false);
      return written;
    },
  };
  const gate = parts.createGate(estate);
  return estate;
}

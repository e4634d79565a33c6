import {
  AUDIT_COUNTS_AS,
  AUDIT_EMERGENCY,
  AUDIT_PROPOSAL,
  AUDIT_PROTECTIONS,
  ColonnadeError,
  ROUTINES,
} from '@colonnade/contracts';
import {
  type EstateStore,
  HeldError,
  type Pass,
  type ProtectionRecord,
  trustedNames,
} from '@colonnade/estate-store';
import { personOf } from '../auth/person.ts';
import { endOfTrial, orHeld } from '../estate/held.ts';
import { type Attempt, type Gate, NoEmergency, Waiting } from '../estate/pipeline-types.ts';
import { annotate, noteResult } from '../estate/reasons.ts';
import { isTrustedToApply } from '../git/rights.ts';
import { describeChanges } from './describe.ts';
import { type DraftParts, draftProposal, propose } from './draft.ts';
import { heldMessage } from './held-message.ts';
import { creatorsUnder, isAmong, type Person } from './people.ts';
import { putProposal, viewProposal } from './proposal.ts';

type CallerRequest = NonNullable<Attempt<unknown>['actor']['request']>;

/** Decides whether a user's write is committed, held, turned into a proposal or committed as an emergency. */
export function createGate(estate: DraftParts): Gate {
  const { store } = estate;

  /**
   * Stores the write as a proposal.
   * @throws Waiting always, with the new proposal
   */
  async function wait(
    attempt: Attempt<unknown>,
    author: Person,
    held: readonly ProtectionRecord[],
  ): Promise<never> {
    const { isForGit } = attempt.actor;
    const proposal = await propose(estate, { ...attempt.offer(), author, protections: held, isForGit });
    annotate({ [AUDIT_PROPOSAL]: proposal.id });
    throw new Waiting(viewProposal(proposal));
  }

  async function override<R>(attempt: Attempt<R>, { principal }: CallerRequest, author: Person): Promise<R> {
    const held = await findHeld(store, attempt, author);
    const isAdmin = principal.access.whole.has('review:write');
    if (!isAdmin && held.length === 0) throw new NoEmergency();
    annotate({ [AUDIT_EMERGENCY]: 'true' });
    if (!isAdmin && !held.every((one) => isAmong(one.onCall, one, author))) {
      const who = `an admin or someone on call for ${held.map(({ id }) => id).join(' and ')}`;
      throw new ColonnadeError('forbidden', `only ${who} can write in an emergency`, { field: 'emergency' });
    }
    const draft = { ...attempt.offer(), author, protections: held, skipped: await attempt.findSkipped() };
    const rows = await describeChanges(store, draft.records, estate.config.compatibility);
    const proposal = draftProposal(draft, rows, 'overridden');
    annotate({ [AUDIT_PROPOSAL]: proposal.id });
    const record = putProposal(proposal, { type: 'proposal.overridden', by: principal.sub });
    return await attempt.commit({ passes: held.map(passOf) }, record);
  }

  /**
   * Retries a held write with the passes that the caller qualifies for. A protection lets it through if it trusts the
   * caller, or if the caller is the CI job of a repository whose reviews it accepts.
   */
  async function writeHeld<R>(attempt: Attempt<R>, asked: CallerRequest, first: HeldError): Promise<R> {
    const { principal } = asked;
    const person = await personOf(store, principal);
    const held = await readProtections(store, first.protections, person);
    const { repository } = attempt.offer();
    const via = repository && isTrustedToApply(principal, repository) ? repository.id : undefined;
    const passes = held.flatMap((one): Pass[] => {
      if (via !== undefined && one.via === via) return [passOf(one)];
      const only = ROUTINES.filter((kind) => isAmong(trustedNames(one, kind), one, person));
      return only.length > 0 ? [{ ...passOf(one), only }] : [];
    });
    const outcome = passes.length === 0 ? first : await orHeld(attempt.commit({ passes }));
    if (!(outcome instanceof HeldError)) return outcome;
    if (repository !== undefined) return await wait(attempt, person, held);
    noteResult('held');
    throw new ColonnadeError('conflict', heldMessage(outcome, held, attempt, person), {
      field: 'protection',
      cause: outcome,
    });
  }

  return async (attempt) => {
    const { way, request: asked } = attempt.actor;
    if (asked === undefined) return await attempt.commit({});
    if (way === 'write') {
      const outcome = await orHeld(attempt.commit({}));
      return outcome instanceof HeldError ? await writeHeld(attempt, asked, outcome) : outcome;
    }
    const person = await personOf(store, asked.principal);
    if (way === 'emergency') return await override(attempt, asked, person);
    return await wait(attempt, person, await findHeld(store, attempt, person));
  };
}

export function passOf({ id, tick }: ProtectionRecord): Pass {
  return { id, tick };
}

/**
 * Finds the protections that would hold a write, by running it in the store and rolling it back.
 * @param caller used for the write's audit record
 * @throws whatever the write itself would throw
 */
async function findHeld(
  store: Pick<EstateStore, 'listProtections'>,
  { commit }: Pick<Attempt<unknown>, 'commit'>,
  caller: Person,
): Promise<ProtectionRecord[]> {
  return await readProtections(store, (await endOfTrial(commit({ isTrial: true }))).protections, caller);
}

async function readProtections(
  store: Pick<EstateStore, 'listProtections'>,
  ids: readonly string[],
  caller: Person,
): Promise<ProtectionRecord[]> {
  const held = (await store.listProtections()).filter(({ id }) => ids.includes(id));
  annotateHeld(held, caller);
  return held;
}

export function annotateHeld(held: readonly ProtectionRecord[], caller: Person): void {
  if (held.length > 0) annotate({ [AUDIT_PROTECTIONS]: held.map(({ id }) => id).join() });
  const others = new Set(held.flatMap((one) => creatorsUnder(one, caller)));
  if (others.size > 0) annotate({ [AUDIT_COUNTS_AS]: [...others].join() });
}

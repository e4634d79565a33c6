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
  async function holdAsProposal(
    attempt: Attempt<unknown>,
    author: Person,
    protections: readonly ProtectionRecord[],
  ): Promise<never> {
    const { isForGit } = attempt.actor;
    const proposal = await propose(estate, { ...attempt.offer(), author, protections, isForGit });
    annotate({ [AUDIT_PROPOSAL]: proposal.id });
    throw new Waiting(viewProposal(proposal));
  }

  async function writeEmergency<R>(
    attempt: Attempt<R>,
    { principal }: CallerRequest,
    author: Person,
  ): Promise<R> {
    const protections = await findHoldingProtections(store, attempt, author);
    const isAdmin = principal.access.whole.has('review:write');
    if (!isAdmin && protections.length === 0) throw new NoEmergency();
    annotate({ [AUDIT_EMERGENCY]: 'true' });
    if (!isAdmin && !protections.every((protection) => isAmong(protection.onCall, protection, author))) {
      const allowedUsers = `an admin or someone on call for ${protections.map(({ id }) => id).join(' and ')}`;
      throw new ColonnadeError('forbidden', `only ${allowedUsers} can write in an emergency`, {
        field: 'emergency',
      });
    }
    const draft = { ...attempt.offer(), author, protections, skipped: await attempt.findSkipped() };
    const rows = await describeChanges(store, draft.records, estate.config.compatibility);
    const proposal = draftProposal(draft, rows, 'overridden');
    annotate({ [AUDIT_PROPOSAL]: proposal.id });
    const record = putProposal(proposal, { type: 'proposal.overridden', by: principal.sub });
    return await attempt.commit({ passes: protections.map(passOf) }, record);
  }

  /**
   * Retries a held write with the passes that the caller qualifies for. A protection lets it through if it trusts the
   * caller, or if the caller is the CI job of a repository whose reviews it accepts.
   */
  async function retryHeldWrite<R>(
    attempt: Attempt<R>,
    request: CallerRequest,
    heldError: HeldError,
  ): Promise<R> {
    const { principal } = request;
    const person = await personOf(store, principal);
    const protections = await readProtections(store, heldError.protections, person);
    const { repository } = attempt.offer();
    const via = repository && isTrustedToApply(principal, repository) ? repository.id : undefined;
    const passes = protections.flatMap((protection): Pass[] => {
      if (via !== undefined && protection.via === via) return [passOf(protection)];
      const only = ROUTINES.filter((kind) => isAmong(trustedNames(protection, kind), protection, person));
      return only.length > 0 ? [{ ...passOf(protection), only }] : [];
    });
    const outcome = passes.length === 0 ? heldError : await orHeld(attempt.commit({ passes }));
    if (!(outcome instanceof HeldError)) return outcome;
    if (repository !== undefined) return await holdAsProposal(attempt, person, protections);
    noteResult('held');
    throw new ColonnadeError('conflict', heldMessage(outcome, protections, attempt, person), {
      field: 'protection',
      cause: outcome,
    });
  }

  return async (attempt) => {
    const { way, request } = attempt.actor;
    if (request === undefined) return await attempt.commit({});
    if (way === 'write') {
      const outcome = await orHeld(attempt.commit({}));
      return outcome instanceof HeldError ? await retryHeldWrite(attempt, request, outcome) : outcome;
    }
    const person = await personOf(store, request.principal);
    if (way === 'emergency') return await writeEmergency(attempt, request, person);
    return await holdAsProposal(attempt, person, await findHoldingProtections(store, attempt, person));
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
async function findHoldingProtections(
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
  const protections = (await store.listProtections()).filter(({ id }) => ids.includes(id));
  annotateHeld(protections, caller);
  return protections;
}

export function annotateHeld(protections: readonly ProtectionRecord[], caller: Person): void {
  if (protections.length > 0) annotate({ [AUDIT_PROTECTIONS]: protections.map(({ id }) => id).join() });
  const creators = new Set(protections.flatMap((protection) => creatorsUnder(protection, caller)));
  if (creators.size > 0) annotate({ [AUDIT_COUNTS_AS]: [...creators].join() });
}

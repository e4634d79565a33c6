import { ColonnadeError, type Effects } from '@colonnade/contracts';
import { type Clearance, type Clock, type ProtectionRecord, readProposed } from '@colonnade/estate-store';
import { openStage } from '../bulk/staging.ts';
import { findEffects } from '../effects/effects.ts';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import type { Estate } from '../estate/estate.ts';
import { runForced } from '../estate/force.ts';
import type { Content, Write } from '../estate/gate.ts';
import { readChanges } from '../estate/read-snapshot.ts';
import { findScopesOfAuthority } from '../generated/rotate-authority.ts';
import { digestOf } from '../git/report.ts';
import { findHeld } from './gate.ts';
import { withMemberships } from './memberships.ts';
import { isApprover, isSamePerson, nameOf, nameUnder, type Person } from './people.ts';
import type { Proposal } from './proposal.ts';

/** A protection that holds a proposal, with the people whose approvals count. */
export type Need = { protection: ProtectionRecord; approvals: number; approvedBy: string[] };

/** What an open proposal would do at one clock. */
export type Planned = {
  clock: Clock;
  content: Content;
  digest: string;
  needs: Need[];
  /** Undefined: it is stale. */
  effects: Effects | undefined;
  /** Why it cannot be applied. `precondition_failed`: it is stale, because its records have changed. */
  problem: ColonnadeError | undefined;
};

/** @throws ColonnadeError `conflict` unless it is open; `unavailable` */
export async function planProposal(
  { estate, references }: { estate: Estate; references: ReferenceCache },
  proposal: Proposal,
): Promise<Planned> {
  const { store } = estate;
  const { clock } = await readChanges(store, undefined);
  const text = await store.getProposed(proposal.id);
  if (text === undefined || proposal.expiresAtMs <= Date.now()) throw notOpen(proposal);
  const { content, mutations } = await withMemberships(
    store,
    await withAuthorityScopes(store, readProposed<Content>(text)),
  );
  const commit = (clearance: Clearance) => writeContent(estate, nameOf(proposal.author), content, clearance);
  const held = await orRefusal(findHeld(store, { commit }));
  if (held instanceof ColonnadeError) {
    // Another caller may have applied this very proposal.
    if ((await store.getProposed(proposal.id)) === undefined) throw notOpen(proposal);
    // The store's words for staged changes speak of an import.
    const what = content.staged === undefined ? held.message : 'one of its records is another now';
    const why = `the estate has changed since the proposal was made (${what}); close it, and propose again`;
    const problem = new ColonnadeError('precondition_failed', why, { reason: 'outdated' });
    return {
      clock,
      content,
      digest: digestOf([text], undefined, []),
      needs: [],
      effects: undefined,
      problem,
    };
  }
  const effects = await findEffects(store, references, mutations);
  const check = () => estate.check(mutations);
  const problem = (await orRefusal(content.isForced ? runForced(check) : check())) ?? undefined;
  const digest = digestOf([text], effects, held);
  return {
    clock,
    content,
    digest,
    effects,
    problem,
    needs: held.map((one) => needOf(one, proposal, digest)),
  };
}

/** Protected minions may have begun to use a CA since its rotation was proposed. */
async function withAuthorityScopes(store: Estate['store'], content: Content): Promise<Content> {
  const mutations = content.mutations.map(async (one) =>
    one.kind === 'authority.rotate' ? { ...one, scopes: await findScopesOfAuthority(store, one.id) } : one,
  );
  return { ...content, mutations: await Promise.all(mutations) };
}

export function notOpen({ state }: Proposal): ColonnadeError {
  if (state === 'overridden')
    return new ColonnadeError(
      'conflict',
      'this was written in an emergency; "proposal acknowledge" ends its alert',
    );
  return new ColonnadeError(
    'conflict',
    state === 'open' ? 'the proposal has just ended, or expired' : `the proposal is ${state}`,
  );
}

function orRefusal<T>(work: Promise<T>): Promise<T | ColonnadeError> {
  return work.catch((thrown: unknown) => {
    if (thrown instanceof ColonnadeError && !thrown.retryable && thrown.code !== 'internal') return thrown;
    throw thrown;
  });
}

/** The real author of a proposal from CI is unknown, and may be one of its approvers. */
export function needOf(protection: ProtectionRecord, { author, approvals }: Proposal, digest: string): Need {
  const people: Person[] = [];
  for (const { person } of approvals.filter((one) => one.digest === digest))
    if (mayApprove(protection, [author, ...people], person)) people.push(person);
  return {
    protection,
    approvals: protection.approvals + (author.identity?.kind === 'ci' ? 1 : 0),
    approvedBy: people.map((person) => nameUnder(protection, person)),
  };
}

/** Whether a person is an approver, and none of some others. */
export function mayApprove(protection: ProtectionRecord, others: readonly Person[], person: Person): boolean {
  return isApprover(protection, person) && !others.some((other) => isSamePerson(protection, other, person));
}

/** Sends a proposal's changes the way they came, after some others. @throws as the store does */
export async function writeContent(
  estate: Estate,
  by: string,
  content: Content,
  clearance: Clearance,
  first: Write = { mutations: [], events: [] },
): Promise<Clock> {
  const mutations = [...first.mutations, ...content.mutations];
  const events = [...content.events, ...first.events];
  if (content.staged === undefined) return (await estate.write({ by, mutations, events, clearance })).clock;
  const stage = openStage(estate.store);
  try {
    await stage.add(mutations);
    return await stage.commit(by, events, clearance);
  } catch (thrown) {
    await stage.drop();
    throw thrown;
  }
}

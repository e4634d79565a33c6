// The one way of every write that a protection can hold, or that a repository owns.
import type { Request } from '@colonnade/api-client/operations';
import type { OperationName, ProposalView } from '@colonnade/contracts';
import { signal } from '@preact/signals';
import { type Answer, call, detailsOf, withReason } from './client.ts';
import { findOwner } from './owner.ts';
import { mayOverride } from './protections.ts';

/** What a write changes: a pillar, or without a name a whole scope. `what` names anything else: `the collection web`. */
export type Subject = { pillarenv: string; name?: string; what?: string };
export type Reply = { way: 'write' | 'propose' | 'emergency'; reason: string };
export type Question = {
  subject: Subject;
  repository: string | undefined;
  held?: { protections: string[]; mayOverride: boolean };
  /** What the field begins with. */
  reason: string;
  /** Without a reply, the write ends. */
  settle: (reply?: Reply) => void;
};

/** The writes that wait for the user. */
export const questions = signal<readonly Question[]>([]);

/** Ends a write that has become a proposal, so that no caller goes on as if it were saved. */
export class Proposed extends Error {
  readonly id: string;
  /** A sentence about what was saved on the way. */
  readonly saved: string | undefined;

  constructor(id: string, saved?: string) {
    super(`the proposal ${id} waits`);
    this.id = id;
    this.saved = saved;
  }
}

/** The last reason, while `writeEach` runs. */
let series: { reason: string } | undefined;

/**
 * Calls an operation that takes `propose` and `emergency`. It asks the user for a reason if a repository owns the
 * scope, and how to go on if a protection holds the write.
 * @throws Proposed; ApiError; Error if the user cancels
 */
export async function write<N extends OperationName>(
  name: N,
  request: Request<N>,
  subject: Subject,
  reason = '',
): Promise<Answer<N>> {
  const send = ({ way, reason }: Reply) => {
    const query = { ...(request.query as object), ...(way !== 'write' && { [way]: 'true' }) };
    return call(name, { ...request, query, headers: withReason(reason, request.headers) } as Request<N>);
  };
  // An earlier pillar-api has no repositories, and no failure here may keep anybody from mending a value.
  const repository = await findOwner(subject.pillarenv).catch(() => undefined);
  const first: Reply =
    repository === undefined
      ? { way: 'write', reason }
      : await ask({ subject, repository, reason }, `a change of the repository ${repository} needs a reason`);
  try {
    return await send(first);
  } catch (thrown) {
    const { protections } = detailsOf(thrown, 'held') ?? {};
    if (protections === undefined) throw thrown;
    const hold = `this change is held by the protection${protections.length === 1 ? '' : 's'} ${protections.join(', ')}`;
    const held = { protections, mayOverride: await mayOverride(protections) };
    const reply = await ask({ subject, repository, held, reason: first.reason }, hold);
    const answer = await send(reply);
    if (reply.way === 'propose') throw new Proposed((answer as ProposalView).id);
    return answer;
  }
}

/**
 * Writes one after the other, and offers each the reason of the one before. A proposal does not stop the others.
 * @returns the ids of the proposals
 * @throws what a write throws
 */
export async function writeEach(writes: readonly (() => Promise<unknown>)[]): Promise<string[]> {
  const proposals: string[] = [];
  series = { reason: '' };
  try {
    for (const one of writes) await one().catch(ifProposed((id) => proposals.push(id)));
    return proposals;
  } finally {
    series = undefined;
  }
}

/** A handler for `catch` that throws everything but `Proposed` again. */
export function ifProposed(act: (id: string, saved?: string) => unknown): (thrown: unknown) => void {
  return (thrown) => {
    if (!(thrown instanceof Proposed)) throw thrown;
    act(thrown.id, thrown.saved);
  };
}

/** @throws Error with the text `refusal` if the user cancels */
async function ask(asked: Omit<Question, 'settle'>, refusal: string): Promise<Reply> {
  const reply = await new Promise<Reply | undefined>((settle) => {
    const reason = asked.reason || (series?.reason ?? '');
    questions.value = [...questions.value, { ...asked, reason, settle }];
  });
  if (reply === undefined) throw new Error(refusal);
  if (series !== undefined) series.reason = reply.reason;
  return reply;
}

// The shared code path for writes that may be held by a protection or that affect a scope owned by a repository.
import type { OperationRequest } from '@colonnade/api-client/operations';
import { FORCEABLE } from '@colonnade/api-client/traits';
import type { OperationName, ProposalView, WriteOutcome } from '@colonnade/contracts';
import { signal } from '@preact/signals';
import { type ApiResponse, callApi, getErrorDetails, user, withReasonHeader } from './client.ts';
import { canBypassAnyProtection, canBypassProtections } from './protections.ts';
import { findOwningRepository } from './repository-owner.ts';

/**
 * The target of a write: a pillar or, without `name`, a whole scope. `what` describes any other target, such as `the
 * collection web`.
 */
export type WriteTarget = { pillarenv: string; name?: string; what?: string };
export type WritePromptAnswer = { mode: 'write' | 'propose' | 'emergency'; reason: string };
export type WritePrompt = {
  target: WriteTarget;
  repository: string | undefined;
  held?: { protections: string[]; canOverride: boolean };
  /** The message with which a schema refused the write. Only an emergency can still save it. */
  schemaViolation?: string;
  /** Names the plain values that look like secrets. An answer means that they are not. */
  likelySecrets?: string;
  /** Says which minions would lose a secret that they use. An answer forces it. */
  brokenLookups?: string;
  /** The initial text of the reason field. */
  reason: string;
  /** Calling this without a decision cancels the write. */
  settle: (decision?: WritePromptAnswer) => void;
};

/** Writes that are waiting for the user's decision. */
export const writePrompts = signal<readonly WritePrompt[]>([]);

/** Thrown when a write becomes a proposal, so that callers don't continue as if it had been saved. */
export class Proposed extends Error {
  readonly id: string;
  /** A sentence that describes anything saved before the proposal was created. */
  readonly saved: string | undefined;

  constructor(id: string, saved?: string) {
    super(`proposal ${id} is waiting for approval`);
    this.id = id;
    this.saved = saved;
  }
}

/** The writes of a pillar's value. Counting their minions would delay them, so ask only for the warnings. */
const OPERATIONS_WITH_WARNINGS: readonly OperationName[] = [
  'POST /pillars',
  'PUT /pillars/:pid',
  'PUT /pillars/:pid/outline',
];
const WARNINGS_HEADER = { prefer: 'outcome; affected=omit' };
const GUESS_HEADER = { 'colonnade-guess-secrets': 'true' };
const warnings: string[] = [];

export const ENCRYPTION_ADVICE =
  'To encrypt it, choose “Secret” for a new pillar, or write !secret before the value in YAML';

/** Returns the warnings about the writes since the last call. */
export function takeWarnings(): string[] {
  return warnings.splice(0);
}

/** Holds the most recent reason while `runWritesCollectingProposals` is running. */
let currentBatch: { reason: string } | undefined;
/** The reason typed in a dialog for the last write that failed, so that the next attempt can suggest it. */
let lastFailedWrite: { attempt: string; reason: string } | undefined;

/**
 * Calls an operation that accepts `propose` and `emergency`. It asks the user for a reason if a repository owns the
 * scope, and how to proceed if a protection holds the write, a schema refuses it, or it takes a secret from its users.
 * @throws Proposed; ApiError; Error if the user cancels
 */
export async function submitWrite<N extends OperationName>(
  name: N,
  request: OperationRequest<N>,
  target: WriteTarget,
  reason = '',
): Promise<ApiResponse<N>> {
  const attempt = JSON.stringify([user.value?.sub, target.pillarenv, target.name, target.what, reason]);
  let suggestedReason = lastFailedWrite?.attempt === attempt ? lastFailedWrite.reason : reason;
  const askUser = async (prompt: Omit<WritePrompt, 'target' | 'reason' | 'settle'>, refusal: Error) => {
    const decision = await showPrompt({ ...prompt, target, reason: suggestedReason }, refusal);
    suggestedReason = decision.reason;
    lastFailedWrite = { attempt, reason: suggestedReason };
    return decision;
  };
  let isMarkedPlain = false;
  let isForced = false;
  const sendOnce = async ({ mode, reason }: WritePromptAnswer) => {
    const query = {
      ...(request.query as object),
      ...(mode !== 'write' && { [mode]: 'true' }),
      ...(isForced && { force: 'true' }),
    };
    const headers = withReasonHeader(reason, {
      ...request.headers,
      // Forcing also waives the check of references, whose findings then come back as warnings.
      ...(isForced && name.includes(' /pillars') && WARNINGS_HEADER),
      ...(OPERATIONS_WITH_WARNINGS.includes(name) && {
        ...WARNINGS_HEADER,
        ...(!isMarkedPlain && GUESS_HEADER),
      }),
    });
    const response = await callApi(name, { ...request, query, headers } as OperationRequest<N>);
    warnings.push(...((response as { outcome?: WriteOutcome } | undefined)?.outcome?.warnings ?? []));
    lastFailedWrite = undefined;
    return response;
  };
  const send = async (answer: WritePromptAnswer): Promise<ApiResponse<N>> => {
    try {
      return await sendOnce(answer);
    } catch (error) {
      const proposal = getErrorDetails(error, 'already_done')?.proposal;
      if (proposal !== undefined) throw new Proposed(proposal);
      const prompt = { target, repository: undefined, reason: answer.reason };
      const likelySecrets = getErrorDetails(error, 'likely_secret')?.summary;
      const brokenLookups = getErrorDetails(error, 'breaks_lookups')?.summary;
      if (likelySecrets !== undefined && !isMarkedPlain) {
        await showPrompt({ ...prompt, likelySecrets }, new Error(`${likelySecrets}. ${ENCRYPTION_ADVICE}`));
        isMarkedPlain = true;
      } else if (brokenLookups !== undefined && !isForced && FORCEABLE.has(name)) {
        await showPrompt({ ...prompt, brokenLookups }, error as Error);
        isForced = true;
      } else throw error;
      return await send(answer);
    }
  };
  // A failed lookup must never stop someone from fixing a value.
  const repository = await findOwningRepository(target.pillarenv).catch(() => undefined);
  const firstDecision: WritePromptAnswer =
    repository === undefined
      ? { mode: 'write', reason }
      : await askUser({ repository }, new Error(`a change to the repository ${repository} needs a reason`));
  try {
    return await send(firstDecision);
  } catch (error) {
    if (isSchemaViolation(error) && (await canBypassAnyProtection()))
      return await send(await askUser({ repository, schemaViolation: error.message }, error));
    const { protections } = getErrorDetails(error, 'held') ?? {};
    if (protections === undefined) throw error;
    const holdMessage = `this change is held by the protection${protections.length === 1 ? '' : 's'} ${protections.join(', ')}`;
    const held = { protections, canOverride: await canBypassProtections(protections) };
    const decision = await askUser({ repository, held }, new Error(holdMessage));
    const response = await send(decision);
    if (decision.mode === 'propose') throw new Proposed((response as ProposalView).id);
    return response;
  }
}

/**
 * Runs writes in sequence, suggesting the previous reason for each. A write that becomes a proposal does not stop the
 * rest.
 * @returns the IDs of the proposals
 * @throws any other error from a write
 */
export async function runWritesCollectingProposals(
  writes: readonly (() => Promise<unknown>)[],
): Promise<string[]> {
  const proposals: string[] = [];
  currentBatch = { reason: '' };
  try {
    for (const runWrite of writes) await runWrite().catch(catchProposed((id) => proposals.push(id)));
    return proposals;
  } finally {
    currentBatch = undefined;
  }
}

/** Returns a `catch` handler that handles `Proposed` and rethrows everything else. */
export function catchProposed(onProposed: (id: string, saved?: string) => unknown): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof Proposed)) throw error;
    onProposed(error.id, error.saved);
  };
}

function isSchemaViolation(error: unknown): error is Error {
  return getErrorDetails(error, 'breaks_schema') !== undefined;
}

/** @throws `refusal` if the user cancels */
async function showPrompt(prompt: Omit<WritePrompt, 'settle'>, refusal: Error): Promise<WritePromptAnswer> {
  const decision = await new Promise<WritePromptAnswer | undefined>((settle) => {
    const reason = prompt.reason || (currentBatch?.reason ?? '');
    writePrompts.value = [...writePrompts.value, { ...prompt, reason, settle }];
  });
  if (decision === undefined) throw refusal;
  if (currentBatch !== undefined) currentBatch.reason = decision.reason;
  return decision;
}

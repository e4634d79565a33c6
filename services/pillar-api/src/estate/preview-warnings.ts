import { ColonnadeError } from '@colonnade/contracts';
import type { Estate } from './estate.ts';
import { type ChangeEvaluation, type ChangeRequest, createRequestlessActor } from './pipeline-types.ts';
import { maskProtections } from './protection-visibility.ts';

/** Someone may be typing, so the answer should not wait for a comparison of many minions. */
const PREVIEW_TIMEOUT_MS = 2000;
const UNFINISHED_WARNING = 'the checks did not finish, so saving this may still be refused';

type PreviewRequest = Pick<
  ChangeRequest,
  'door' | 'mutations' | 'showsEffects' | 'showsMatches' | 'warningScopes' | 'viewer' | 'principal'
>;

/**
 * Returns what the pipeline would say about a change: its problems, why it would be held, and its warnings. Without
 * `principal`, it ignores the caller's rights, because someone else may make the change. Without `viewer`, the caller
 * must be able to read the whole estate.
 */
export async function previewWarnings(
  estate: Pick<Estate, 'preview' | 'store'>,
  by: string,
  change: PreviewRequest,
): Promise<string[]> {
  try {
    return (await previewWithWarnings(estate, by, change)).warnings;
  } catch (error) {
    return [toWarning(error)];
  }
}

/**
 * Like `previewWarnings`, but also returns the outcome, which has its records even if the checks don't finish.
 * @throws ColonnadeError if the records cannot be compared
 */
export async function previewWithWarnings(
  estate: Pick<Estate, 'preview' | 'store'>,
  by: string,
  change: PreviewRequest,
): Promise<{ outcome: ChangeEvaluation; warnings: string[] }> {
  const controller = new AbortController();
  let partialOutcome: ChangeEvaluation | undefined;
  let timer: NodeJS.Timeout | undefined;
  // The time starts here, because matching a rule against a large fleet could use all of it.
  const onRecords = (outcome: ChangeEvaluation) => {
    partialOutcome = outcome;
    timer = setTimeout(() => controller.abort(), PREVIEW_TIMEOUT_MS);
  };
  try {
    const outcome = await estate.preview({
      ...change,
      actor: createRequestlessActor(by),
      signal: controller.signal,
      onRecords,
    });
    const held = await maskProtections(estate.store, change.viewer, outcome.held);
    const warnings = [
      ...outcome.faults.map(({ isRefused, detail }) => (isRefused ? describeRefusal(detail) : detail)),
      ...held.map(({ id }) => `the protection ${id} holds this change, so it needs approval`),
      ...outcome.warnings.map(({ detail }) => detail),
    ];
    return { outcome, warnings };
  } catch (error) {
    if (partialOutcome === undefined) throw error;
    return {
      outcome: partialOutcome,
      warnings: [controller.signal.aborted ? UNFINISHED_WARNING : toWarning(error)],
    };
  } finally {
    clearTimeout(timer);
  }
}

/** @throws the error itself if it says nothing about the change */
function toWarning(error: unknown): string {
  if (!(error instanceof ColonnadeError)) throw error;
  if (error.retryable) return UNFINISHED_WARNING;
  if (error.code === 'internal') throw error;
  return describeRefusal(error.message);
}

function describeRefusal(reason: string): string {
  return `saving this would be refused: ${reason}`;
}

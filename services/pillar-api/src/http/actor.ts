import { type CallContext, ColonnadeError, type Operation } from '@colonnade/contracts';
import type { Principal } from '../auth/authenticate.ts';
import { getCurrentReason } from '../estate/audit-annotations.ts';
import type { Actor } from '../estate/pipeline-types.ts';

/**
 * Describes the caller as the author of the request's changes.
 * @throws ColonnadeError `unprocessable`
 */
export function readActor(
  operation: Operation,
  query: unknown,
  principal: Principal,
  call: CallContext,
): Actor {
  const isReviewable = operation.reviewable === true;
  const mode = isReviewable ? readWriteMode(query) : 'write';
  return {
    name: principal.sub,
    way: mode,
    isForGit: mode === 'propose' && (query as { propose: string }).propose === 'git',
    force: isForced({ query }),
    request: { principal, call, isReviewable },
  };
}

/**
 * Whether the query has `force=true`. This is safe to call for any operation, because operations that don't accept
 * `force` reject the request before they write anything.
 */
export function isForced({ query }: { query: unknown }): boolean {
  return (query as { force?: unknown } | null | undefined)?.force === 'true';
}

function readWriteMode(query: unknown): Actor['way'] {
  const fields = query as Record<string, unknown>;
  const [mode, otherMode] = (['propose', 'emergency'] as const).filter(
    (field) => (fields[field] ?? 'false') !== 'false',
  );
  if (mode === undefined) return 'write';
  const toError = (reason: string) =>
    new ColonnadeError('unprocessable', `${mode}: ${reason}`, { field: mode });
  if (otherMode !== undefined) throw toError(`cannot be combined with ${otherMode}`);
  if (getCurrentReason() === undefined)
    throw toError('needs a reason: use --reason or the Colonnade-Reason header');
  return mode;
}

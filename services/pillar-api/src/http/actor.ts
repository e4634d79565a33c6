import {
  type CallContext,
  ColonnadeError,
  GUESS_SECRETS_HEADER,
  NOT_SECRET_HEADER,
  type Operation,
} from '@colonnade/contracts';
import type { FastifyRequest } from 'fastify';
import type { Principal } from '../auth/authenticate.ts';
import { getCurrentReason } from '../estate/audit-annotations.ts';
import type { Actor } from '../estate/pipeline-types.ts';
import { createSubmittedSecrets } from '../estate/submitted-secrets.ts';

/**
 * Describes the caller as the author of the request's changes.
 * @throws ColonnadeError `unprocessable` | `bad_request`
 */
export function readActor(
  operation: Operation,
  { query, headers, audit }: Pick<FastifyRequest, 'query' | 'headers' | 'audit'>,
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
    notSecret: readNotSecretGlobs(headers),
    // An emergency stores its violations for the reviewers, who would learn something about the secret.
    submittedSecrets: mode === 'emergency' ? undefined : createSubmittedSecrets(),
    request: { principal, call, isReviewable, recorded: audit?.received },
  };
}

/**
 * Whether the query has `force=true`. This is safe to call for any operation, because operations that don't accept
 * `force` reject the request before they write anything.
 */
export function isForced({ query }: { query: unknown }): boolean {
  return (query as { force?: unknown } | null | undefined)?.force === 'true';
}

function readNotSecretGlobs(headers: FastifyRequest['headers']): string[] | undefined {
  const guess = headers[GUESS_SECRETS_HEADER] ?? 'false';
  if (guess === 'false') return undefined;
  if (guess !== 'true')
    throw new ColonnadeError('bad_request', 'Colonnade-Guess-Secrets must be true or false');
  const globs = String(headers[NOT_SECRET_HEADER] ?? '').split(',');
  try {
    return globs.map((glob) => decodeURIComponent(glob.trim())).filter((glob) => glob !== '');
  } catch (cause) {
    throw new ColonnadeError('bad_request', 'Colonnade-Not-Secret must be percent-encoded', { cause });
  }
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

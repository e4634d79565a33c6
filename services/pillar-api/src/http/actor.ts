import { type Call, ColonnadeError, type Operation } from '@colonnade/contracts';
import type { Principal } from '../auth/authenticate.ts';
import type { Actor } from '../estate/change.ts';
import { presentReason } from '../estate/reasons.ts';

/** The caller as the author of the changes that its request makes. @throws ColonnadeError `unprocessable` */
export function readActor(operation: Operation, query: unknown, principal: Principal, call: Call): Actor {
  const isReviewable = operation.reviewable === true;
  const way = isReviewable ? readWay(query) : 'write';
  return {
    name: principal.sub,
    way,
    force: asksForce({ query }),
    request: { principal, call, isReviewable },
  };
}

/** An operation without this field refuses the request before it writes. */
export function asksForce({ query }: { query: unknown }): boolean {
  return (query as { force?: unknown } | null | undefined)?.force === 'true';
}

function readWay(query: unknown): Actor['way'] {
  const fields = query as Record<string, unknown>;
  const [way, other] = (['propose', 'emergency'] as const).filter((field) => fields[field] === 'true');
  if (way === undefined) return 'write';
  const refuse = (why: string) => new ColonnadeError('unprocessable', `${way}: ${why}`, { field: way });
  if (other !== undefined) throw refuse(`does not go with ${other}`);
  if (presentReason() === undefined)
    throw refuse('needs a reason, in --reason or the header Colonnade-Reason');
  return way;
}

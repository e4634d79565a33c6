import type { AuditPlugin } from '@colonnade/audit';
import type { ColonnadeError } from '@colonnade/contracts';
import { canonicalText } from '@colonnade/value';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Principal } from '../auth/authenticate.ts';
import type { ParsedBody } from './body.ts';
import { fromHttpError } from './problem.ts';

/** A request that was refused, before its handler or by it. */
export type Refusal = {
  principal: Principal;
  error: ColonnadeError;
  /** As text; empty where none was read, since it was too large or of a foreign type. What is no UTF-8 comes as U+FFFD. */
  body: string;
};

/** What a route does about a refusal before it is answered. @returns undefined: nothing */
export type OnRefused = (refusal: Refusal) => (() => Promise<void>) | undefined;

/**
 * Runs a route's reaction to a refusal. The request is recorded first, as it is before a handler.
 * @returns undefined if the route has nothing to do; else the error to answer with: the refusal, or the reaction's
 * failure
 */
export function tellRefusal(
  audit: Pick<AuditPlugin, 'begin'>,
  thrown: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<unknown> | undefined {
  const { principal } = request;
  const { onRefused } = request.routeOptions.config;
  if (onRefused === undefined || principal === undefined) return undefined;
  const error = fromHttpError(thrown);
  const tell = onRefused({ principal, error, body: bodyTextOf(request) });
  if (tell === undefined) return undefined;
  return audit
    .begin(request, reply)
    .then(tell)
    .then(
      () => thrown,
      (failed: unknown) => failed,
    );
}

function bodyTextOf({ body, unparsed }: FastifyRequest): string {
  const parsed = body as ParsedBody | undefined;
  return parsed === undefined ? (unparsed?.toString('utf8') ?? '') : canonicalText(parsed.tree);
}

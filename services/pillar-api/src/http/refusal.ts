import type { AuditPlugin } from '@colonnade/audit';
import type { ColonnadeError } from '@colonnade/contracts';
import { stringifyCanonical } from '@colonnade/value';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Principal } from '../auth/authenticate.ts';
import type { ParsedBody } from './body.ts';
import { fromHttpError } from './problem.ts';

/** A request that was refused, either by its handler or before it got there. */
export type RequestRefusal = {
  principal: Principal;
  error: ColonnadeError;
  /**
   * The body as text, with invalid UTF-8 replaced by U+FFFD. Empty if the body was not read because of its size or
   * media type.
   */
  body: string;
};

/**
 * Lets a route react to a refusal before the response is sent.
 * @returns the action to run, or undefined if there is none
 */
export type OnRefused = (refusal: RequestRefusal) => (() => Promise<void>) | undefined;

/**
 * Runs a route's reaction to a refusal. The request is audited first, just as it would be before a handler runs.
 * @returns undefined if the route has nothing to do. Otherwise, the error to respond with, which is the refusal unless
 * the reaction itself fails
 */
export function runRefusalHandler(
  audit: Pick<AuditPlugin, 'begin'>,
  cause: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<unknown> | undefined {
  const { principal } = request;
  const { onRefused } = request.routeOptions.config;
  if (onRefused === undefined || principal === undefined) return undefined;
  const error = fromHttpError(cause);
  const reaction = onRefused({ principal, error, body: getBodyText(request) });
  if (reaction === undefined) return undefined;
  return audit
    .begin(request, reply)
    .then(reaction)
    .then(
      () => cause,
      (reactionError: unknown) => reactionError,
    );
}

function getBodyText({ body, unparsedBody }: FastifyRequest): string {
  const parsed = body as ParsedBody | undefined;
  return parsed === undefined ? (unparsedBody?.toString('utf8') ?? '') : stringifyCanonical(parsed.tree);
}

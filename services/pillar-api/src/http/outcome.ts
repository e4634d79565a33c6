// `Prefer: outcome` (RFC 7240) adds the field `outcome` to the response of a write.
import { encodeOrdered, hasWriteOutcome, type Operation, zWriteOutcome } from '@colonnade/contracts';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Actor } from '../estate/pipeline-types.ts';
import { hasPreference } from './prefer.ts';

/** Returns nothing unless the operation has an outcome and the request asks for it. */
export function buildWriteOutcomeOptions(
  operation: Operation,
  request: FastifyRequest,
): Pick<Actor, 'onOutcome' | 'omitsAffected'> {
  const prefer = String(request.headers.prefer);
  if (!hasWriteOutcome(operation) || !hasPreference(prefer, 'outcome')) return {};
  return {
    omitsAffected: hasPreference(prefer, 'outcome', 'affected=omit'),
    onOutcome(outcome) {
      request.outcome = outcome;
    },
  };
}

/** Call this after the audit record is complete, because that reads the response by the operation's own schema. */
export function addWriteOutcomeToResponse(
  { outcome }: FastifyRequest,
  reply: FastifyReply,
  payload: unknown,
): unknown {
  if (outcome === undefined || reply.statusCode >= 300) return payload;
  const field = `"outcome":${encodeOrdered(zWriteOutcome, outcome)}`;
  reply.header('preference-applied', 'outcome');
  if (reply.statusCode !== 204) return `${String(payload).slice(0, -1)},${field}}`;
  reply.code(200).header('content-type', 'application/json; charset=utf-8');
  return `{${field}}`;
}

// The message format of Salt.Box's master module: FastStream 0.5's JSON envelope, whose `data` is a string of JSON.
import {
  ColonnadeError,
  decodeTree,
  LIMITS,
  zMasterId,
  zMinionId,
  zPillarenvRequest,
} from '@colonnade/contracts';
import { BASE_ENV } from '@colonnade/merge';
import { attachRawJson, isMapping, orderedEntries, stringifyOrdered, type Value } from '@colonnade/value';
import { decodeOutlineKey, getMarkerContent, getMarkerTag } from '@colonnade/value/outline';
import { z } from 'zod';
import { checkReplySize, serializePillar, toTracedBridgeError } from '../bridge/messages.ts';
import type { MergeResult } from '../handle-merge.ts';

/** A message that can be replied to, even if the reply is an error. */
export type SaltBoxMessage = {
  /** The channel on which the master waits. It also identifies the request. */
  replyTo: string;
  correlationId: string | undefined;
  master: string;
  /** The master's request, or the reason for refusing it. */
  asked: PillarQuery | ColonnadeError;
};
type PillarQuery = { minionId: string; pillarenv: string };

const zEnvelope = z.object({
  data: z.string(),
  headers: z.object({
    // Accept only the names that FastStream generates. Otherwise a caller could direct a reply to Salt.Box's own
    // channels.
    reply_to: z.string().regex(/^[0-9A-Za-z]{22}$/u),
    correlation_id: z.string().max(128).optional().catch(undefined),
  }),
});
/** The id is used as a file name, which is safe because it cannot contain a slash or begin with a dot. */
const zSender = z.object({ master: zMasterId });
const zPillarQuery = z.object({
  minion_id: zMinionId,
  pillarenv: z.literal('').or(zPillarenvRequest).nullish(),
});

/** Returns undefined if the message is too long, or lacks a valid master or reply channel. */
export function parseSaltBoxMessage(bytes: Buffer): SaltBoxMessage | undefined {
  if (bytes.length > LIMITS.bridgeRequestBytes) return undefined;
  try {
    const { data, headers } = zEnvelope.parse(JSON.parse(bytes.toString('utf8')));
    const body: unknown = JSON.parse(data);
    const { master } = zSender.parse(body);
    return {
      replyTo: headers.reply_to,
      correlationId: headers.correlation_id,
      master,
      asked: parseQuery(body),
    };
  } catch {
    return undefined;
  }
}

function parseQuery(body: unknown): SaltBoxMessage['asked'] {
  try {
    const { minion_id: minionId, pillarenv } = decodeTree(zPillarQuery, body);
    const envs = (pillarenv ?? '').split(',').map((env) => env.trim());
    return { minionId, pillarenv: envs.filter((env) => env !== '').join(',') || BASE_ENV };
  } catch (error) {
    if (error instanceof ColonnadeError) return error;
    throw error;
  }
}

/** @throws ColonnadeError `too_large`, or `bad_request` for number keys and bytes */
export function formatSuccessReply(message: SaltBoxMessage, { pillar, marked = [] }: MergeResult): string {
  const plain = { ...pillar };
  for (const name of marked) plain[name] = attachRawJson({}, toPlainJson(name, pillar[name] ?? null));
  return formatEnvelope(message, checkReplySize(serializePillar(plain)), null);
}

/** The master raises an exception if `error` is not empty. */
export function formatErrorReply(message: SaltBoxMessage, error: ColonnadeError): string {
  const { code, message: reason } = toTracedBridgeError(error);
  return formatEnvelope(message, '{}', `${code}: ${reason}`);
}

function formatEnvelope(
  { master, correlationId }: SaltBoxMessage,
  pillars: string,
  error: string | null,
): string {
  return JSON.stringify({
    data: `{"master":${JSON.stringify(master)},"pillars":${pillars},"error":${JSON.stringify(error)}}`,
    headers: { correlation_id: correlationId, 'content-type': 'application/json' },
  });
}

/** Serializes a resolved outline. Python reads integers of any size, but JSON has no number keys or bytes. */
function toPlainJson(name: string, outline: Value): string {
  if (Array.isArray(outline)) return `[${outline.map((item) => toPlainJson(name, item)).join(',')}]`;
  if (!isMapping(outline)) return stringifyOrdered(outline);
  const tag = getMarkerTag(outline);
  if (tag === '!int') return String(getMarkerContent(outline));
  if (tag !== undefined) throw createNotJsonError(name, 'bytes');
  const members = orderedEntries(outline).map(([rawKey, value]) => {
    const key = decodeOutlineKey(rawKey);
    if (typeof key !== 'string') throw createNotJsonError(name, 'a number key');
    return `${stringifyOrdered(key)}:${toPlainJson(name, value)}`;
  });
  return `{${members.join(',')}}`;
}

function createNotJsonError(name: string, description: string): ColonnadeError {
  return new ColonnadeError(
    'bad_request',
    `the pillar ${name} has ${description}, which Salt.Box's module cannot receive: use text, or Colonnade's Salt module`,
  );
}

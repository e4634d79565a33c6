import { createHmac } from 'node:crypto';
import { ColonnadeError, clipText, eventMsgId, LIMITS, readTraceContext } from '@colonnade/contracts';
import { DISPATCHER } from '@colonnade/contracts/dispatchers';
import { annotateSpan, getCurrentTrace } from '@colonnade/service-kit/spans';

const MAX_REASON_CHARS = 300;

/**
 * Rejects a webhook unless the operator has allowed its origin.
 * @throws ColonnadeError `unprocessable`
 */
export function assertWebhookAllowed(webhook: string, origins: readonly string[] = []): void {
  const invalidWebhookError = (reason: string) =>
    new ColonnadeError('unprocessable', `webhook: ${reason}`, { field: 'webhook' });
  const url = URL.parse(webhook);
  if (url === null || !['http:', 'https:'].includes(url.protocol))
    throw invalidWebhookError('must be an http or https URL');
  if (url.username !== '' || url.password !== '')
    throw invalidWebhookError(
      'must not contain a user name or password; have the receiver verify the signature instead',
    );
  if (!isAllowedOrigin(webhook, origins))
    throw invalidWebhookError(
      "its origin is not allowed; add the scheme, host and port to pillar-api's WEBHOOK_ORIGINS",
    );
}

export function isAllowedOrigin(webhook: string, origins: readonly string[] = []): boolean {
  return origins.some((origin) => new URL(origin).origin === URL.parse(webhook)?.origin);
}

/** Why a receiver did not accept an event, and what it asks for. */
export type WebhookFailure = {
  reason: string;
  /** How long all requests should pause. */
  pauseMs?: number;
  /** When this event should be posted again. */
  delayMs?: number;
  /** Present if the event should not be posted again. It is the beginning of the response. */
  rejection?: string;
};

/** Returns the wait that a response asks for: `Retry-After` in seconds or as a date, or the longest pause for a 410. */
export function getRequestedWait(
  status: number,
  retryAfter: string | null,
  nowMs: number,
): Pick<WebhookFailure, 'pauseMs' | 'delayMs'> {
  if (status === 410) return { pauseMs: LIMITS.webhookPauseMs };
  const text = retryAfter ?? '';
  const ms = Math.max(0, /^\d+$/u.test(text) ? Number(text) * 1000 : Date.parse(text) - nowMs);
  if (Number.isNaN(ms)) return {};
  // Only these two say something about the receiver, rather than about one event.
  if (status === 429 || status === 503) return { pauseMs: Math.min(ms, LIMITS.webhookPauseMs) };
  return { delayMs: Math.min(ms, LIMITS.eventDelayMs) };
}

/** Returns what has arrived if the body breaks off. */
async function readBeginning({ body }: Response): Promise<string> {
  const decoder = new TextDecoder();
  let text = '';
  try {
    for await (const chunk of body ?? []) {
      text += decoder.decode(chunk, { stream: true });
      if (text.length > LIMITS.rejectionChars) break;
    }
    return text;
  } catch {
    return text;
  }
}

/**
 * Posts one CloudEvent, signed with each secret according to Standard Webhooks. Redirects are not followed.
 * @returns undefined on success
 */
export async function postWebhookEvent(
  url: string,
  secrets: readonly Buffer[],
  payload: Uint8Array,
  signal: AbortSignal,
): Promise<WebhookFailure | undefined> {
  const body = Buffer.from(payload).toString();
  const event = JSON.parse(body);
  const id = eventMsgId(event);
  const timestamp = String(Math.floor(Date.now() / 1000));
  const sign = (secret: Buffer) =>
    createHmac('sha256', secret).update(`${id}.${timestamp}.${body}`).digest('base64');
  const headers = {
    ...(getCurrentTrace() ?? readTraceContext(event)),
    'content-type': 'application/cloudevents+json; charset=utf-8',
    'webhook-id': id,
    'webhook-timestamp': timestamp,
    'webhook-signature': secrets.map((secret) => `v1,${sign(secret)}`).join(' '),
  };
  const timeoutSignal = AbortSignal.timeout(LIMITS.webhookAnswerMs);
  try {
    const response = await fetch(url, {
      method: 'POST',
      headers,
      body,
      redirect: 'manual',
      dispatcher: DISPATCHER,
      signal: AbortSignal.any([signal, timeoutSignal]),
    });
    annotateSpan(response.ok ? undefined : String(response.status), {
      'http.response.status_code': response.status,
    });
    const reason = `HTTP ${response.status}`;
    if (response.status === 422) return { reason, rejection: await readBeginning(response) };
    await response.body?.cancel();
    if (response.ok) return undefined;
    return { reason, ...getRequestedWait(response.status, response.headers.get('retry-after'), Date.now()) };
  } catch (error) {
    annotateSpan(timeoutSignal.aborted ? 'timeout' : 'unavailable');
    const reason = timeoutSignal.aborted
      ? `no answer within ${LIMITS.webhookAnswerMs} ms`
      : String((error as Error).cause ?? error);
    return { reason: clipText(reason, MAX_REASON_CHARS) };
  }
}

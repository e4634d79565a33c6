import { ColonnadeError, toColonnadeError } from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit/scheduling';
import type { WebhookEvent } from './batch.ts';
import { buildWebhookBody, type WebhookBody, type WebhookFormat } from './formats.ts';
import type { Throttle } from './pacing.ts';
import { computeRetryDelayMs } from './pacing.ts';
import type { WebhookResponse } from './webhook-client.ts';

/** The result of sending a list. Every event was delivered, except for those that the webhook permanently rejected. */
export type SendResult<T extends WebhookEvent> = { refused: { item: T; status: number }[] };

/**
 * Sends a list until it is delivered. A rejected list is split in half repeatedly to isolate the offending events.
 * @throws ColonnadeError `unavailable` if the signal aborts first
 */
export type EventListSender = <T extends WebhookEvent>(
  items: readonly T[],
  signal: AbortSignal,
) => Promise<SendResult<T>>;

export type SendOptions = {
  format: WebhookFormat;
  post: (body: WebhookBody) => Promise<WebhookResponse>;
  throttle: Throttle;
  initialBackoffMs: number;
  /** Set if the caller can send a rejected event again, so that many rejections in a row need not count as an outage. */
  trustsEmptyList?: true;
  onResponse: (status: string) => void;
  /** Gets the start of an error's body, unless it repeats the previous one with no success in between. */
  onErrorBody?: (status: number, excerpt: string) => void;
  onFailure: (error: ColonnadeError, attempt: number) => void;
  onSuccess: () => void;
};

/** A final status, or a failure that a retry may overcome. */
type Attempt = { status: number } | { error: ColonnadeError; retryAfterMs?: number | undefined };

/**
 * These statuses usually blame the body. But nginx also answers 400 to an expired client certificate, and Go's servers
 * to plain HTTP on a TLS port.
 */
const REJECTION_STATUSES: ReadonlySet<number> = new Set([400, 413, 422]);

/** After this many rejected events in a row, an accepted empty list no longer shows that the webhook works. */
const SUSPICIOUS_REJECTION_COUNT = 2;
/** This status is only ever about size, so an accepted empty list always shows that the event is at fault. */
const TOO_LARGE = 413;

const isRejected = (attempt: Attempt): attempt is { status: number } =>
  'status' in attempt && REJECTION_STATUSES.has(attempt.status);

/** The state that a sender keeps across lists, to tell a bad event from an outage. */
type SendHistory = {
  lastDelivered: WebhookEvent | undefined;
  consecutiveRejections: number;
  failures: number;
};

type Sender = { options: SendOptions; history: SendHistory };

/** Creates the function that sends lists to one webhook, one list at a time. */
export function createEventListSender(baseOptions: SendOptions): EventListSender {
  const history: SendHistory = { lastDelivered: undefined, consecutiveRejections: 0, failures: 0 };
  let lastExcerpt: string | undefined;
  const options: SendOptions = {
    ...baseOptions,
    onErrorBody(status, excerpt) {
      if (excerpt !== lastExcerpt) baseOptions.onErrorBody?.(status, excerpt);
      lastExcerpt = excerpt;
    },
    onSuccess() {
      lastExcerpt = undefined;
      baseOptions.onSuccess();
    },
    onFailure(error, attempt) {
      history.failures += 1;
      baseOptions.onFailure(error, attempt);
    },
  };
  const sender: Sender = { options, history };
  return async (items, signal) => {
    if (items.length === 0) return { refused: [] };
    const failuresBefore = history.failures;
    const result = await sendOrSplit(sender, items, items, signal);
    if (history.failures === failuresBefore || result.refused.length === 0) return result;
    // These rejections may have been the beginning of the outage.
    const refused = result.refused.map(({ item }) => item);
    return await sendOrSplit(sender, refused, items, signal);
  };
}

/** @param list the whole list, of which `items` is a part */
async function sendOrSplit<T extends WebhookEvent>(
  sender: Sender,
  items: readonly T[],
  list: readonly WebhookEvent[],
  signal: AbortSignal,
): Promise<SendResult<T>> {
  const { options, history } = sender;
  const onlyItem = items.length === 1 ? items[0] : undefined;
  const attempt = () =>
    onlyItem === undefined
      ? postOnce(items, options, signal)
      : postSingleEvent(onlyItem, (status) => chooseProbes(sender, onlyItem, list, status), options, signal);
  const status = await retryUntilFinalStatus(attempt, options, signal);
  if (!REJECTION_STATUSES.has(status)) {
    history.lastDelivered = items.at(-1);
    history.consecutiveRejections = 0;
    return { refused: [] };
  }
  if (onlyItem !== undefined) {
    history.consecutiveRejections += 1;
    return { refused: [{ item: onlyItem, status }] };
  }
  const middle = Math.ceil(items.length / 2);
  const first = await sendOrSplit(sender, items.slice(0, middle), list, signal);
  const second = await sendOrSplit(sender, items.slice(middle), list, signal);
  return { refused: [...first.refused, ...second.refused] };
}

/** Returns the lists that can show that the webhook works although it rejected `item`, in the order to try them. */
function chooseProbes(
  { options, history }: Sender,
  item: WebhookEvent,
  list: readonly WebhookEvent[],
  status: number,
): WebhookEvent[][] {
  const { lastDelivered, consecutiveRejections, failures } = history;
  const suspectsOutage =
    status !== TOO_LARGE && !options.trustsEmptyList && consecutiveRejections >= SUSPICIOUS_REJECTION_COUNT;
  const probes: WebhookEvent[][] = [];
  if (!suspectsOutage) probes.push([]);
  if (lastDelivered !== undefined) probes.push([lastDelivered]);
  if (suspectsOutage || lastDelivered === undefined) {
    const others = list.filter((candidate) => candidate !== item).reverse();
    // Try a different event after each failure, because this one may be bad too.
    const other = others.length > 0 ? others[failures % others.length] : undefined;
    if (other !== undefined) probes.push([other]);
  }
  return probes;
}

/**
 * Posts one event, and accepts its rejection only if the webhook takes something else and then rejects it again.
 * @param listProbes returns the lists to try after a rejection. A strict webhook may reject an empty one,
 * and an event in one may arrive twice
 */
async function postSingleEvent(
  item: WebhookEvent,
  listProbes: (status: number) => readonly WebhookEvent[][],
  options: SendOptions,
  signal: AbortSignal,
): Promise<Attempt> {
  const first = await postOnce([item], options, signal);
  if (!isRejected(first)) return first;
  for (const probe of listProbes(first.status)) {
    const probeResult = await postOnce(probe, options, signal);
    if ('status' in probeResult && !isRejected(probeResult)) return await postOnce([item], options, signal);
  }
  const message = `the webhook answered ${first.status}, and accepts no other request either; check its address and the credentials`;
  return { error: new ColonnadeError('unavailable', message) };
}

async function postOnce(
  items: readonly WebhookEvent[],
  options: SendOptions,
  signal: AbortSignal,
): Promise<Attempt> {
  await options.throttle.accept(signal);
  const response = await options
    .post(buildWebhookBody(options.format, items))
    .catch((error: unknown) => toColonnadeError(error));
  options.onResponse(response instanceof ColonnadeError ? 'none' : String(response.status));
  if (response instanceof ColonnadeError) return { error: response };
  const { status, retryAfterMs, errorExcerpt } = response;
  if (errorExcerpt) options.onErrorBody?.(status, errorExcerpt);
  if ((status >= 200 && status < 300) || REJECTION_STATUSES.has(status)) return { status };
  return { error: new ColonnadeError('unavailable', `the webhook answered ${status}`), retryAfterMs };
}

/** @returns the final status, which is either a success or a rejection of the body */
async function retryUntilFinalStatus(
  attempt: () => Promise<Attempt>,
  options: SendOptions,
  signal: AbortSignal,
): Promise<number> {
  for (let count = 1; ; count += 1) {
    const result = await attempt();
    if ('status' in result) {
      if (!REJECTION_STATUSES.has(result.status)) options.onSuccess();
      return result.status;
    }
    options.onFailure(result.error, count);
    await pause(computeRetryDelayMs(options.initialBackoffMs, count, result.retryAfterMs), signal);
    if (signal.aborted) throw result.error;
  }
}

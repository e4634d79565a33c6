import { ColonnadeError, toColonnadeError } from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit/scheduling';
import { eventListBody, type Item } from './batch.ts';
import type { Throttle } from './pace.ts';
import { retryPauseMs } from './pace.ts';
import type { Answer } from './post.ts';

/** The result of sending a list. Every event was delivered, except for those that the webhook permanently rejected. */
export type Sent<T extends Item> = { refused: { item: T; status: number }[] };

export type SendOptions = {
  post: (body: Uint8Array) => Promise<Answer>;
  throttle: Throttle;
  initialBackoffMs: number;
  onAnswer: (answer: string) => void;
  onFailure: (error: ColonnadeError, attempt: number) => void;
  onSuccess: () => void;
};

/**
 * These statuses reject the body itself, so a retry cannot succeed. Any other failure may be fixed on the receiver's
 * side.
 */
const REFUSED: ReadonlySet<number> = new Set([400, 413, 422]);

/**
 * Sends a list until it is delivered. A rejected list is split in half repeatedly to isolate the offending events.
 * @throws ColonnadeError `unavailable` if the signal aborts first
 */
export async function sendList<T extends Item>(
  items: readonly T[],
  options: SendOptions,
  signal: AbortSignal,
): Promise<Sent<T>> {
  const status = await sendUntilAnswered(eventListBody(items), options, signal);
  if (!REFUSED.has(status)) return { refused: [] };
  const [only] = items;
  if (items.length === 1 && only !== undefined) return { refused: [{ item: only, status }] };
  const middle = Math.ceil(items.length / 2);
  const first = await sendList(items.slice(0, middle), options, signal);
  const second = await sendList(items.slice(middle), options, signal);
  return { refused: [...first.refused, ...second.refused] };
}

/** @returns the final status, which is either a success or a rejection of the body */
async function sendUntilAnswered(
  body: Uint8Array,
  options: SendOptions,
  signal: AbortSignal,
): Promise<number> {
  for (let attempt = 1; ; attempt += 1) {
    await options.throttle.accept(signal);
    const answer = await options.post(body).catch((thrown: unknown) => toColonnadeError(thrown));
    options.onAnswer(answer instanceof ColonnadeError ? 'none' : String(answer.status));
    if (!(answer instanceof ColonnadeError)) {
      if (answer.status >= 200 && answer.status < 300) {
        options.onSuccess();
        return answer.status;
      }
      if (REFUSED.has(answer.status)) return answer.status;
    }
    const error =
      answer instanceof ColonnadeError
        ? answer
        : new ColonnadeError('unavailable', `the webhook answered ${answer.status}`);
    options.onFailure(error, attempt);
    const retryAfterMs = answer instanceof ColonnadeError ? undefined : answer.retryAfterMs;
    await pause(retryPauseMs(options.initialBackoffMs, attempt, retryAfterMs), signal);
    if (signal.aborted) throw error;
  }
}

// Tracks the console's connection to pillar-api.
import { signal } from '@preact/signals';

const SLOW_MS = 3000;

/** The number of requests that have waited unusually long for a response. */
export const slowRequestCount = signal(0);
/** When a request first missed its deadline, in epoch milliseconds. Any response clears it. */
export const unansweredSince = signal<number | undefined>(undefined);

/** Waits for the headers of a response, and records how that went. */
export async function watchResponse(pending: Promise<Response>, deadline: AbortSignal): Promise<Response> {
  let isSlow = false;
  const timer = setTimeout(() => {
    isSlow = true;
    slowRequestCount.value += 1;
  }, SLOW_MS);
  try {
    const response = await pending;
    unansweredSince.value = undefined;
    return response;
  } catch (error) {
    if (deadline.aborted) unansweredSince.value ??= Date.now();
    throw error;
  } finally {
    clearTimeout(timer);
    if (isSlow) slowRequestCount.value -= 1;
  }
}

import { effect, signal } from '@preact/signals';
import { isApiErrorWithStatus, sendRequest, user } from './client.ts';

const RETRY_MS = 2000;
/** Each denial is recorded in the audit log. */
const DENIED_RETRY_MS = 300_000;
/** pillar-api sends a heartbeat every 15 seconds. */
const IDLE_TIMEOUT_MS = 20_000;

export const isConnected = signal(false);
/** The time at which the stream was disconnected, in epoch milliseconds. */
export const disconnectedSince = signal<number | undefined>(undefined);
/** Grows whenever something may have changed. It is 0 until the first stream has started. */
export const changeCount = signal(0);
export const isTabVisible = signal(!document.hidden);

let lastEventId = '';

/** Keeps one stream of changes open while a user is signed in and the tab is visible. */
export function subscribeToChanges(): void {
  document.addEventListener('visibilitychange', () => {
    isTabVisible.value = !document.hidden;
  });
  effect(() => {
    if (user.value === undefined || !isTabVisible.value) return;
    const controller = new AbortController();
    void readStreamWithRetry(controller.signal);
    return () => {
      controller.abort();
      isConnected.value = false;
    };
  });
}

async function readStreamWithRetry(stopSignal: AbortSignal): Promise<void> {
  while (!stopSignal.aborted) {
    const error = await readStream(stopSignal).catch((failure: unknown) => failure);
    if (stopSignal.aborted) return;
    isConnected.value = false;
    disconnectedSince.value ??= Date.now();
    const delayMs = isApiErrorWithStatus(error, 403) ? DENIED_RETRY_MS : RETRY_MS;
    await new Promise((resolve) => setTimeout(resolve, delayMs));
  }
}

async function readStream(stopSignal: AbortSignal): Promise<void> {
  const idleController = new AbortController();
  const withIdleTimeout = <T>(promise: Promise<T>) => {
    const timer = setTimeout(() => idleController.abort(), IDLE_TIMEOUT_MS);
    return promise.finally(() => clearTimeout(timer));
  };
  const init = { signal: stopSignal, headers: { 'last-event-id': lastEventId, prefer: 'clock' } };
  const { body } = await withIdleTimeout(sendRequest('/changes', init, idleController.signal));
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let buffer = ''; reader !== undefined;) {
    const { done, value } = await withIdleTimeout(reader.read());
    if (done) return;
    const events = (buffer + value).split('\n\n');
    buffer = events.pop() ?? '';
    events.forEach(handleEvent);
  }
}

function handleEvent(event: string): void {
  const [, id, name] = /^id: (\S+)\nevent: (\w+)\n/u.exec(event) ?? [];
  if (id === undefined) return;
  // The first stream starts at the present, so it misses what changed since the screen was loaded.
  if (name !== 'ready' || lastEventId === '') changeCount.value += 1;
  lastEventId = id;
  isConnected.value = true;
  disconnectedSince.value = undefined;
}

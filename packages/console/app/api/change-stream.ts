import { effect, signal } from '@preact/signals';
import { sendRequest, user } from './client.ts';

const RETRY_MS = 2000;
/** pillar-api sends heartbeats more often than this. */
const IDLE_TIMEOUT_MS = 45_000;
const WILDCARD_KEY = '*';

/** The time at which the stream was disconnected, in epoch milliseconds. */
export const disconnectedSince = signal<number | undefined>(undefined);
/** The clock of the last change that the stream reported. */
export const latestClock = signal(0);
export const isTabVisible = signal(!document.hidden);

const clockByChangeKey = new Map<string, number>();
let lastEventId = '';

/** Whether any of these change keys, such as `scope:base`, changed after the given clock. */
export function hasChangedSinceClock(keys: readonly string[], clock: number): boolean {
  return (
    latestClock.value > 0 && [WILDCARD_KEY, ...keys].some((key) => (clockByChangeKey.get(key) ?? 0) > clock)
  );
}

/** Keeps one stream of changes open while a user is signed in and the tab is visible. */
export function subscribeToChanges(): void {
  document.addEventListener('visibilitychange', () => {
    isTabVisible.value = !document.hidden;
  });
  effect(() => {
    if (user.value === undefined || !isTabVisible.value) return;
    const controller = new AbortController();
    void readStreamWithRetry(controller.signal);
    return () => controller.abort();
  });
}

async function readStreamWithRetry(stopSignal: AbortSignal): Promise<void> {
  while (!stopSignal.aborted) {
    const hasFailed = await readStream(stopSignal).then(
      () => false,
      () => true,
    );
    if (hasFailed && !stopSignal.aborted) disconnectedSince.value ??= Date.now();
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

async function readStream(stopSignal: AbortSignal): Promise<void> {
  const idleController = new AbortController();
  const withIdleTimeout = <T>(promise: Promise<T>) => {
    const timer = setTimeout(() => idleController.abort(), IDLE_TIMEOUT_MS);
    return promise.finally(() => clearTimeout(timer));
  };
  const init = {
    signal: AbortSignal.any([stopSignal, idleController.signal]),
    headers: { 'last-event-id': lastEventId },
  };
  const { body } = await withIdleTimeout(sendRequest('/changes', init));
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
  const [, id, name, data = ''] = /^id: (\S+)\nevent: (\w+)\ndata: (.*)$/su.exec(event) ?? [];
  if (id === undefined) return;
  lastEventId = id;
  disconnectedSince.value = undefined;
  if (name === 'ready') return;
  const { clock, changed = [WILDCARD_KEY] }: { clock: number; changed?: string[] } = JSON.parse(data);
  if (name === 'reset') clockByChangeKey.clear();
  for (const key of changed) clockByChangeKey.set(key, clock);
  latestClock.value = clock;
}

import { effect, signal } from '@preact/signals';
import { send, user } from './client.ts';

const RETRY_MS = 2000;
/** pillar-api sends heartbeats more often than this. */
const SILENCE_MS = 45_000;
const EVERYTHING = '*';

/** The time at which the stream was disconnected, in epoch milliseconds. */
export const disconnectedSince = signal<number | undefined>(undefined);
/** The clock of the last change that the stream reported. */
export const latestClock = signal(0);
export const isVisible = signal(!document.hidden);

const changedAt = new Map<string, number>();
let lastEventId = '';

/** Whether any of these change keys, such as `scope:base`, changed after the given clock. */
export function hasChanged(keys: readonly string[], clock: number): boolean {
  return latestClock.value > 0 && [EVERYTHING, ...keys].some((key) => (changedAt.get(key) ?? 0) > clock);
}

/** Keeps one stream of changes open while a user is signed in and the tab is visible. */
export function followChanges(): void {
  document.addEventListener('visibilitychange', () => {
    isVisible.value = !document.hidden;
  });
  effect(() => {
    if (user.value === undefined || !isVisible.value) return;
    const stop = new AbortController();
    void keepReading(stop.signal);
    return () => stop.abort();
  });
}

async function keepReading(stopped: AbortSignal): Promise<void> {
  while (!stopped.aborted) {
    const hasFailed = await readStream(stopped).then(
      () => false,
      () => true,
    );
    if (hasFailed && !stopped.aborted) disconnectedSince.value ??= Date.now();
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

async function readStream(stopped: AbortSignal): Promise<void> {
  const silent = new AbortController();
  const unlessSilent = <T>(next: Promise<T>) => {
    const timer = setTimeout(() => silent.abort(), SILENCE_MS);
    return next.finally(() => clearTimeout(timer));
  };
  const init = {
    signal: AbortSignal.any([stopped, silent.signal]),
    headers: { 'last-event-id': lastEventId },
  };
  const { body } = await unlessSilent(send('/changes', init));
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ''; reader !== undefined; ) {
    const { done, value } = await unlessSilent(reader.read());
    if (done) return;
    const events = (rest + value).split('\n\n');
    rest = events.pop() ?? '';
    events.forEach(take);
  }
}

function take(event: string): void {
  const [, id, name, data = ''] = /^id: (\S+)\nevent: (\w+)\ndata: (.*)$/su.exec(event) ?? [];
  if (id === undefined) return;
  lastEventId = id;
  disconnectedSince.value = undefined;
  if (name === 'ready') return;
  const { clock, changed = [EVERYTHING] }: { clock: number; changed?: string[] } = JSON.parse(data);
  if (name === 'reset') changedAt.clear();
  for (const key of changed) changedAt.set(key, clock);
  latestClock.value = clock;
}

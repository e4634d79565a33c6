import { ColonnadeError } from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit';
import { computeBackoffMs, STANDARD_JITTER } from '@colonnade/service-kit/backoff';
import { type KubeClient, type KubeList, type KubeObject, type KubeStatus, toKubeError } from './client.ts';
import { createObjectCache } from './object-cache.ts';

export type ReflectorOptions<T> = {
  path: string;
  /** Selects one named object in every namespace: `metadata.name=ingress-tls`. */
  fieldSelector?: string;
  /** Extracts the part of an object to cache. The rest is not kept in memory. */
  transform: (object: KubeObject) => T;
  /** Called when an object is added, changed or deleted. */
  onChange: (key: string) => void;
  /** The interval between full lists, before jitter. */
  relistMs: number;
  /** A watch that stays open but silent for this long is considered dead. */
  silenceMs: number;
  telemetry: ReflectorTelemetry;
};

export type ReflectorTelemetry = {
  relisted(path: string): void;
  watchSilent(path: string): void;
  watchFailed(path: string, error: ColonnadeError): void;
};

/** An up-to-date cache of objects from the API server. Keys are `namespace/name`, or just the name. */
export type Reflector<T> = AsyncDisposable & {
  get(key: string): T | undefined;
  entries(): IterableIterator<[string, T]>;
  /** Resolves after the first complete list. Rejects with `unavailable` if the reflector is disposed first. */
  synced: Promise<void>;
  isSynced(): boolean;
  /** Like `synced`, but rejects with `forbidden` while the API server denies the list. */
  waitUntilListed(): Promise<void>;
  /** Caches an object from an API response, unless the watch has already passed its version. */
  recordWrite(object: KubeObject): void;
};

const PAGE_SIZE = '500';
const MAX_WATCH_SECONDS = 290;
/**
 * The watch timeout as a fraction of `silenceMs`, so that the API server closes an idle watch before we consider it
 * dead.
 */
const WATCH_TIMEOUT_RATIO = 0.8;
const SHORT_WATCH_MS = 1000;

/**
 * Lists and watches until disposed. It recovers from a 410, a broken connection, or the 429 that follows the creation
 * of a CRD.
 */
export function startReflector<T>(client: KubeClient, options: ReflectorOptions<T>): Reflector<T> {
  const cache = createObjectCache(options);
  const stopped = new AbortController();
  const firstList = Promise.withResolvers<void>();
  // Avoid an unhandled rejection if nothing awaits this promise.
  firstList.promise.catch(() => undefined);
  const refused = Promise.withResolvers<never>();
  refused.promise.catch(() => undefined);
  let synced = false;
  const sink: Sink = {
    ...cache,
    replace(objects, version) {
      cache.replace(objects, version);
      synced = true;
      firstList.resolve();
    },
  };
  const telemetry: ReflectorTelemetry = {
    ...options.telemetry,
    watchFailed(path, error) {
      options.telemetry.watchFailed(path, error);
      if (error.code === 'forbidden') refused.reject(error);
    },
  };
  const done = listAndWatch(client, { ...options, telemetry }, sink, stopped.signal);
  return {
    get: cache.get,
    entries: cache.entries,
    synced: firstList.promise,
    isSynced: () => synced,
    waitUntilListed: () => Promise.race([firstList.promise, refused.promise]),
    recordWrite: cache.recordWrite,
    async [Symbol.asyncDispose]() {
      stopped.abort();
      // Otherwise a pass that is waiting for the first list would block its IngressTLS forever.
      firstList.reject(new ColonnadeError('unavailable', `${options.path} is no longer being watched`));
      await done;
    },
  };
}

type Sink = {
  put(object: KubeObject): void;
  drop(object: KubeObject): void;
  /** Records that the watch has reached this version. */
  advanceTo(version: string): void;
  replace(objects: readonly KubeObject[], version: string): void;
};

async function listAndWatch<T>(
  client: KubeClient,
  options: ReflectorOptions<T>,
  sink: Sink,
  stop: AbortSignal,
): Promise<void> {
  for (let failures = 0; !stop.aborted;) {
    try {
      const { version, objects } = await listAll(client, options, stop);
      sink.replace(objects, version);
      options.telemetry.relisted(options.path);
      failures = 0;
      await watchFrom(client, options, sink, version, stop);
    } catch (cause) {
      if (stop.aborted) return;
      failures += 1;
      const error =
        cause instanceof ColonnadeError ? cause : new ColonnadeError('internal', 'a watch failed', { cause });
      // After a 410 Gone, list again immediately.
      if (error.code === 'expired') continue;
      options.telemetry.watchFailed(options.path, error);
      await pause(computeBackoffMs(failures, { firstMs: 200, maxMs: 30_000, jitter: STANDARD_JITTER }), stop);
    }
  }
}

async function listAll<T>(
  client: KubeClient,
  { path, fieldSelector }: ReflectorOptions<T>,
  signal: AbortSignal,
): Promise<{ version: string; objects: readonly KubeObject[] }> {
  const objects: KubeObject[] = [];
  const query: Record<string, string> = {
    limit: PAGE_SIZE,
    ...(fieldSelector === undefined ? {} : { fieldSelector }),
  };
  for (;;) {
    const page = await client.request<KubeList<KubeObject>>('GET', path, { query, signal });
    objects.push(...page.items);
    if (!page.metadata.continue) return { version: page.metadata.resourceVersion, objects };
    query.continue = page.metadata.continue;
  }
}

type WatchEvent = {
  type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR';
  object: KubeObject & KubeStatus;
};

/** Keeps reopening the watch until the next list is due. */
async function watchFrom<T>(
  client: KubeClient,
  options: ReflectorOptions<T>,
  sink: Sink,
  startVersion: string,
  stop: AbortSignal,
): Promise<void> {
  const relistAtMs = performance.now() + options.relistMs * (0.9 + Math.random() / 5);
  let version = startVersion;
  const onEvent = ({ type, object }: WatchEvent) => {
    if (type === 'ERROR') throw toKubeError(`watch ${options.path}`, object.code ?? 500, object);
    version = object.metadata.resourceVersion;
    if (type === 'DELETED') sink.drop(object);
    else if (type !== 'BOOKMARK') sink.put(object);
    sink.advanceTo(version);
  };
  for (let shortWatches = 0; !stop.aborted && performance.now() < relistAtMs;) {
    const startMs = performance.now();
    const previousVersion = version;
    const endReason = await watchOnce(client, options, { version, onEvent, untilMs: relistAtMs }, stop);
    if (endReason === 'silent') {
      options.telemetry.watchSilent(options.path);
      return;
    }
    // A watch that keeps closing immediately without events suggests a load balancer with no API server behind it.
    shortWatches =
      version === previousVersion && performance.now() - startMs < SHORT_WATCH_MS ? shortWatches + 1 : 0;
    if (shortWatches > 0)
      await pause(
        computeBackoffMs(shortWatches, { firstMs: 200, maxMs: 30_000, jitter: STANDARD_JITTER }),
        stop,
      );
  }
}

function computeWatchSeconds(silenceMs: number): number {
  const seconds = Math.floor((silenceMs * WATCH_TIMEOUT_RATIO) / 1000);
  return Math.min(Math.max(seconds, 1), MAX_WATCH_SECONDS);
}

/**
 * Runs one watch connection and returns the reason it ended. The caller tracks the latest version through `onEvent`.
 */
async function watchOnce<T>(
  client: KubeClient,
  { path, fieldSelector, silenceMs }: ReflectorOptions<T>,
  { version, onEvent, untilMs }: { version: string; onEvent: (event: WatchEvent) => void; untilMs: number },
  stop: AbortSignal,
): Promise<'ended' | 'silent'> {
  const controller = new AbortController();
  let lastEventMs = performance.now();
  let silent = false;
  let handlerError: unknown;
  const timer = setInterval(
    () => {
      const now = performance.now();
      silent = now - lastEventMs >= silenceMs;
      if (silent || now >= untilMs) controller.abort();
    },
    Math.max(10, Math.min(silenceMs / 4, 1000)),
  );
  try {
    const query = {
      resourceVersion: version,
      allowWatchBookmarks: 'true',
      timeoutSeconds: String(computeWatchSeconds(silenceMs)),
      ...(fieldSelector === undefined ? {} : { fieldSelector }),
    };
    const onLine = (line: string) => {
      lastEventMs = performance.now();
      try {
        onEvent(JSON.parse(line) as WatchEvent);
      } catch (error) {
        handlerError = error;
        controller.abort();
      }
    };
    await client.watch(path, query, onLine, AbortSignal.any([stop, controller.signal]));
  } catch (error) {
    if (handlerError !== undefined) throw handlerError;
    if (!controller.signal.aborted && !stop.aborted) throw error;
  } finally {
    clearInterval(timer);
  }
  if (handlerError !== undefined) throw handlerError;
  return silent ? 'silent' : 'ended';
}

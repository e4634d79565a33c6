import { ColonnadeError } from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit';
import { backoffMs, JITTER } from '@colonnade/service-kit/backoff';
import { type KubeClient, type KubeList, type KubeObject, type KubeStatus, kubeError } from './client.ts';
import { createObjectCache } from './object-cache.ts';

export type ReflectorOptions<T> = {
  path: string;
  /** Selects one named object in every namespace: `metadata.name=ingress-tls`. */
  fieldSelector?: string;
  /** Extracts the part of an object to cache. The rest is not kept in memory. */
  keep: (object: KubeObject) => T;
  /** Called when an object is added, changed or deleted. */
  onChange: (key: string) => void;
  /** The interval between full lists, before jitter. */
  relistMs: number;
  /** A watch that stays open but silent for this long is considered dead. */
  silenceMs: number;
  watcher: ReflectorWatcher;
};

export type ReflectorWatcher = {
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
  listed(): Promise<void>;
  /** Caches an object from an API response, unless the watch has already passed its version. */
  note(object: KubeObject): void;
};

const PAGE = '500';
const WATCH_SECONDS = 290;
/**
 * The watch timeout as a fraction of `silenceMs`, so that the API server closes an idle watch before we consider it
 * dead.
 */
const PART_OF_SILENCE = 0.8;
const SHORT_MS = 1000;

/**
 * Lists and watches until disposed. It recovers from a 410, a broken connection, or the 429 that follows the creation
 * of a CRD.
 */
export function startReflector<T>(client: KubeClient, options: ReflectorOptions<T>): Reflector<T> {
  const copy = createObjectCache(options);
  const stopped = new AbortController();
  const first = Promise.withResolvers<void>();
  // Avoid an unhandled rejection if nothing awaits this promise.
  first.promise.catch(() => undefined);
  const refused = Promise.withResolvers<never>();
  refused.promise.catch(() => undefined);
  let synced = false;
  const sink: Sink = {
    ...copy,
    replace(objects, version) {
      copy.replace(objects, version);
      synced = true;
      first.resolve();
    },
  };
  const watcher: ReflectorWatcher = {
    ...options.watcher,
    watchFailed(path, error) {
      options.watcher.watchFailed(path, error);
      if (error.code === 'forbidden') refused.reject(error);
    },
  };
  const done = run(client, { ...options, watcher }, sink, stopped.signal);
  return {
    get: copy.get,
    entries: copy.entries,
    synced: first.promise,
    isSynced: () => synced,
    listed: () => Promise.race([first.promise, refused.promise]),
    note: copy.note,
    async [Symbol.asyncDispose]() {
      stopped.abort();
      // Otherwise a pass that is waiting for the first list would block its IngressTLS forever.
      first.reject(new ColonnadeError('unavailable', `${options.path} is no longer being watched`));
      await done;
    },
  };
}

type Sink = {
  put(object: KubeObject): void;
  drop(object: KubeObject): void;
  /** Records that the watch has reached this version. */
  pass(version: string): void;
  replace(objects: readonly KubeObject[], version: string): void;
};

async function run<T>(
  client: KubeClient,
  options: ReflectorOptions<T>,
  sink: Sink,
  stop: AbortSignal,
): Promise<void> {
  for (let failures = 0; !stop.aborted; ) {
    try {
      const { version, objects } = await listAll(client, options, stop);
      sink.replace(objects, version);
      options.watcher.relisted(options.path);
      failures = 0;
      await watchFrom(client, options, sink, version, stop);
    } catch (thrown) {
      if (stop.aborted) return;
      failures += 1;
      const error =
        thrown instanceof ColonnadeError
          ? thrown
          : new ColonnadeError('internal', 'a watch failed', { cause: thrown });
      // After a 410 Gone, list again immediately.
      if (error.code === 'expired') continue;
      options.watcher.watchFailed(options.path, error);
      await pause(backoffMs(failures, { firstMs: 200, maxMs: 30_000, jitter: JITTER }), stop);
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
    limit: PAGE,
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
  from: string,
  stop: AbortSignal,
): Promise<void> {
  const relistAt = performance.now() + options.relistMs * (0.9 + Math.random() / 5);
  let version = from;
  const onEvent = ({ type, object }: WatchEvent) => {
    if (type === 'ERROR') throw kubeError(`watch ${options.path}`, object.code ?? 500, object);
    version = object.metadata.resourceVersion;
    if (type === 'DELETED') sink.drop(object);
    else if (type !== 'BOOKMARK') sink.put(object);
    sink.pass(version);
  };
  for (let short = 0; !stop.aborted && performance.now() < relistAt; ) {
    const [startMs, began] = [performance.now(), version];
    const ended = await watchOnce(client, options, { version, onEvent, untilMs: relistAt }, stop);
    if (ended === 'silent') {
      options.watcher.watchSilent(options.path);
      return;
    }
    // A watch that keeps closing immediately without events suggests a load balancer with no API server behind it.
    short = version === began && performance.now() - startMs < SHORT_MS ? short + 1 : 0;
    if (short > 0) await pause(backoffMs(short, { firstMs: 200, maxMs: 30_000, jitter: JITTER }), stop);
  }
}

function watchSeconds(silenceMs: number): number {
  const seconds = Math.floor((silenceMs * PART_OF_SILENCE) / 1000);
  return Math.min(Math.max(seconds, 1), WATCH_SECONDS);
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
  const give = new AbortController();
  let lastMs = performance.now();
  let silent = false;
  let fault: unknown;
  const timer = setInterval(
    () => {
      const now = performance.now();
      silent = now - lastMs >= silenceMs;
      if (silent || now >= untilMs) give.abort();
    },
    Math.max(10, Math.min(silenceMs / 4, 1000)),
  );
  try {
    const query = {
      resourceVersion: version,
      allowWatchBookmarks: 'true',
      timeoutSeconds: String(watchSeconds(silenceMs)),
      ...(fieldSelector === undefined ? {} : { fieldSelector }),
    };
    const onLine = (line: string) => {
      lastMs = performance.now();
      try {
        onEvent(JSON.parse(line) as WatchEvent);
      } catch (thrown) {
        fault = thrown;
        give.abort();
      }
    };
    await client.watch(path, query, onLine, AbortSignal.any([stop, give.signal]));
  } catch (thrown) {
    if (fault !== undefined) throw fault;
    if (!give.signal.aborted && !stop.aborted) throw thrown;
  } finally {
    clearInterval(timer);
  }
  if (fault !== undefined) throw fault;
  return silent ? 'silent' : 'ended';
}

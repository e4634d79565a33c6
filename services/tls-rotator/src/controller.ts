import { toColonnadeError } from '@colonnade/contracts';
import { backoffMs, JITTER } from '@colonnade/service-kit/backoff';
import { createKeyedQueue, type KeyedQueue } from './kube/queue.ts';
import type { PassDeps } from './pass.ts';
import { reconcile } from './reconcile.ts';
import { isListed } from './secrets/selection.ts';
import { createProver } from './served/prover.ts';
import { judgeSpec, type Spec } from './spec.ts';
import { startWatches, type Watches } from './watches.ts';

export type ControllerDeps = Omit<PassDeps, 'watches' | 'prover' | 'stop'> & { silenceMs: number };

export type Controller = AsyncDisposable & {
  /** Checks every IngressTLS, because we have become the leader. */
  kick(): void;
  isSynced(): boolean;
  watches: Watches;
};

/** The most passes at once. Two passes over one IngressTLS never overlap. */
const WORKERS = 4;

/** Watches what an IngressTLS depends on, and runs one pass after the other over each. */
export function startController(deps: ControllerDeps): Controller {
  const { client, telemetry, resyncMs, silenceMs } = deps;
  const failures = new Map<string, number>();
  const queue: KeyedQueue = createKeyedQueue((name, stop) => runPass(name, stop), { workers: WORKERS });
  const prover = createProver(client, resyncMs, queue.add);
  const all = () => [...watches.ingresses.entries()].map(([, ingress]) => ingress);
  const specs = () =>
    all().flatMap((ingress) => {
      const { spec } = judgeSpec(ingress, deps.allowed);
      return spec === undefined ? [] : [{ name: ingress.metadata.name, spec }];
    });
  const watches: Watches = startWatches(client, {
    relistMs: resyncMs,
    silenceMs,
    watcher: telemetry,
    onIngress(name) {
      // A claim that comes or goes changes what others may write.
      for (const { metadata } of all()) queue.add(metadata.name);
      if (watches.ingresses.get(name) === undefined) telemetry.gone(name);
    },
    onNamespace(namespace) {
      for (const { name, spec } of specs()) if (isListed(spec, namespace)) queue.add(name);
    },
    onSecret(secretName, namespace) {
      for (const { name, spec } of specs()) if (concerns(spec, secretName, namespace)) queue.add(name);
    },
  });

  const runPass = async (name: string, stop: AbortSignal) => {
    const startMs = performance.now();
    try {
      await watchNames(
        watches,
        specs().map(({ spec }) => spec),
      );
      const againMs = await reconcile(name, { ...deps, watches, prover, stop });
      failures.delete(name);
      if (watches.ingresses.get(name) !== undefined) queue.addAfter(name, againMs);
    } catch (thrown) {
      const error = toColonnadeError(thrown);
      const tries = (failures.get(name) ?? 0) + 1;
      failures.set(name, tries);
      // Somebody changed the object meanwhile; the watch has or will have it.
      if (error.code !== 'conflict') telemetry.passFailed({ name, error });
      queue.addAfter(
        name,
        backoffMs(tries, { firstMs: error.code === 'conflict' ? 50 : 500, maxMs: 60_000, jitter: JITTER }),
      );
    }
    telemetry.passTimed(performance.now() - startMs);
  };

  return {
    kick() {
      for (const { metadata } of all()) queue.add(metadata.name);
    },
    watches,
    isSynced: () => watches.ingresses.isSynced() && watches.namespaces.isSynced(),
    async [Symbol.asyncDispose]() {
      prover[Symbol.dispose]();
      await queue[Symbol.asyncDispose]();
      await watches[Symbol.asyncDispose]();
    },
  };
}

/** Secrets of the names in use are watched, and no others. */
async function watchNames(watches: Watches, specs: readonly Spec[]): Promise<void> {
  const names = new Set(specs.flatMap((spec) => [spec.secretName, spec.sourceSecretRef.name]));
  for (const name of names) watches.secretsNamed(name);
  await watches.keepOnly(names);
}

function concerns(spec: Spec, secretName: string, namespace: string): boolean {
  const { sourceSecretRef: source } = spec;
  if (source.name === secretName && source.namespace === namespace) return true;
  return spec.secretName === secretName && isListed(spec, namespace);
}

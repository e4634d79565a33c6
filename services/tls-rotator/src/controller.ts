import { reconcile } from './reconcile.ts';
import { createReconcileScheduler } from './reconcile-jobs.ts';
import type { ReconcileDeps } from './reconcile-pass.ts';
import { isNamespaceListed } from './secrets/selection.ts';
import { createHostChecker } from './served/host-checker.ts';
import { type IngressTlsSpec, validateSpec } from './spec.ts';
import { startWatches, type Watches } from './watches.ts';

export type ControllerDeps = Omit<ReconcileDeps, 'watches' | 'hostChecker' | 'stop'> & { silenceMs: number };

export type Controller = AsyncDisposable & {
  /** Checks every IngressTLS. Call it when this replica becomes the leader. */
  reconcileAll(): void;
  isSynced(): boolean;
  watches: Watches;
};

/** Watches everything that an IngressTLS depends on, and starts a reconciliation pass after each change. */
export function startController(deps: ControllerDeps): Controller {
  const { client, telemetry, resyncMs, silenceMs } = deps;
  const exists = (name: string): boolean => watches.ingresses.get(name) !== undefined;
  const runPass = async (name: string, stop: AbortSignal): Promise<number> => {
    await syncSecretWatches(
      watches,
      listSpecs().map(({ spec }) => spec),
    );
    return await reconcile(name, { ...deps, watches, hostChecker, stop });
  };
  const passes = createReconcileScheduler({ runPass, exists, telemetry });
  const hostChecker = createHostChecker(client, resyncMs, passes.wake);
  const listIngresses = () => [...watches.ingresses.entries()].map(([, ingress]) => ingress);
  const wakeAll = (): void => {
    for (const { metadata } of listIngresses()) passes.wake(metadata.name);
  };
  const listSpecs = () =>
    listIngresses().flatMap((ingress) => {
      const { spec } = validateSpec(ingress, deps.allowed);
      return spec === undefined ? [] : [{ name: ingress.metadata.name, spec }];
    });
  const watches: Watches = startWatches(client, {
    relistMs: resyncMs,
    silenceMs,
    telemetry,
    onIngress(name) {
      // Adding or removing one IngressTLS's claim on a Secret changes what the others may write.
      wakeAll();
      if (exists(name)) return;
      telemetry.ingressDeleted(name);
      // Run one last pass to stop the watches that only this IngressTLS needed.
      passes.wake(name);
    },
    onNamespace(namespace) {
      for (const { name, spec } of listSpecs()) if (isNamespaceListed(spec, namespace)) passes.wake(name);
    },
    onSecret(secretName, namespace) {
      for (const { name, spec } of listSpecs())
        if (involvesSecret(spec, secretName, namespace)) passes.wake(name);
    },
  });

  return {
    reconcileAll: wakeAll,
    watches,
    isSynced: () => watches.ingresses.isSynced() && watches.namespaces.isSynced(),
    async [Symbol.asyncDispose]() {
      hostChecker[Symbol.dispose]();
      await passes[Symbol.asyncDispose]();
      await watches[Symbol.asyncDispose]();
    },
  };
}

/** Watches only the Secrets whose names appear in a spec. */
async function syncSecretWatches(watches: Watches, specs: readonly IngressTlsSpec[]): Promise<void> {
  const names = new Set(specs.flatMap((spec) => [spec.secretName, spec.sourceSecretRef.name]));
  for (const name of names) watches.watchSecrets(name);
  await watches.keepOnly(names);
}

function involvesSecret(spec: IngressTlsSpec, secretName: string, namespace: string): boolean {
  const { sourceSecretRef: source } = spec;
  if (source.name === secretName && source.namespace === namespace) return true;
  return spec.secretName === secretName && isNamespaceListed(spec, namespace);
}

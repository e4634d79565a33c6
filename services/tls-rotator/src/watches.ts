import {
  CONFIRM_ANNOTATION,
  INGRESS_TLS_PATH,
  type KubeClient,
  type KubeNamespace,
  type KubeObject,
  type KubeSecret,
  RETRY_ANNOTATION,
} from './kube/client.ts';
import { type Reflector, type ReflectorTelemetry, startReflector } from './kube/reflector.ts';
import type { NamespaceFacts } from './secrets/selection.ts';
import { type CachedSecretSummary, toCachedSecretSummary } from './secrets/write-target.ts';
import type { IngressTls } from './spec.ts';

/**
 * Caches of the objects that the rotator needs: IngressTLS resources, namespaces, and only those Secrets whose names
 * are in use.
 */
export type Watches = AsyncDisposable & {
  ingresses: Reflector<IngressTls>;
  namespaces: Reflector<NamespaceFacts>;
  /** Returns the Secrets with this name in all namespaces. The watch starts on the first call. */
  watchSecrets(name: string): Reflector<CachedSecretSummary>;
  /** Stops watching names that are no longer in use. */
  keepOnly(names: ReadonlySet<string>): Promise<void>;
};

export type WatchesOptions = {
  relistMs: number;
  silenceMs: number;
  telemetry: ReflectorTelemetry;
  onIngress: (name: string) => void;
  onNamespace: (name: string) => void;
  onSecret: (name: string, namespace: string) => void;
};

export function startWatches(client: KubeClient, options: WatchesOptions): Watches {
  const { relistMs, silenceMs, telemetry } = options;
  const common = { relistMs, silenceMs, telemetry };
  const secrets = new Map<string, Reflector<CachedSecretSummary>>();
  const ingresses = startIngressWatch(client, common, options.onIngress);
  const namespaces = startReflector<NamespaceFacts>(client, {
    ...common,
    path: '/api/v1/namespaces',
    transform: (object) => ({
      name: object.metadata.name,
      labels: object.metadata.labels,
      terminating:
        object.metadata.deletionTimestamp !== undefined ||
        (object as KubeNamespace).status?.phase === 'Terminating',
    }),
    onChange: options.onNamespace,
  });
  return {
    ingresses,
    namespaces,
    watchSecrets(name) {
      const existing = secrets.get(name);
      if (existing !== undefined) return existing;
      const reflector = startReflector<CachedSecretSummary>(client, {
        ...common,
        path: '/api/v1/secrets',
        fieldSelector: `metadata.name=${name}`,
        transform: (object) => toCachedSecretSummary(object as KubeSecret),
        onChange: (key) => options.onSecret(name, key.split('/', 1)[0] as string),
      });
      secrets.set(name, reflector);
      return reflector;
    },
    async keepOnly(names) {
      const idle = [...secrets].filter(([name]) => !names.has(name));
      for (const [name] of idle) secrets.delete(name);
      await Promise.all(idle.map(([, reflector]) => reflector[Symbol.asyncDispose]()));
    },
    async [Symbol.asyncDispose]() {
      const reflectors = [ingresses, namespaces, ...secrets.values()];
      await Promise.all(reflectors.map((reflector) => reflector[Symbol.asyncDispose]()));
    },
  };
}

type CommonOptions = Pick<WatchesOptions, 'relistMs' | 'silenceMs' | 'telemetry'>;

/** Watches IngressTLS resources, but ignores our own status updates. */
function startIngressWatch(
  client: KubeClient,
  common: CommonOptions,
  onIngress: (name: string) => void,
): Reflector<IngressTls> {
  const signatures = new Map<string, string>();
  const reflector: Reflector<IngressTls> = startReflector<IngressTls>(client, {
    ...common,
    path: INGRESS_TLS_PATH,
    transform: (object) => object as IngressTls,
    onChange: (name) => {
      const object = reflector.get(name);
      const signature = object === undefined ? '' : computeSignature(object);
      if (signatures.get(name) === signature) return;
      signatures.set(name, signature);
      onIngress(name);
    },
  });
  return reflector;
}

function computeSignature({ metadata }: KubeObject): string {
  const { uid, generation, deletionTimestamp, finalizers, annotations } = metadata;
  return JSON.stringify([
    uid,
    generation,
    deletionTimestamp,
    finalizers,
    annotations?.[RETRY_ANNOTATION],
    annotations?.[CONFIRM_ANNOTATION],
  ]);
}

import type { KubeObject } from './client.ts';

/**
 * A cache fed by lists, watch events and the responses to our own writes. Keys are `namespace/name`, or just the name.
 */
type ObjectCache<T> = {
  get(key: string): T | undefined;
  entries(): IterableIterator<[string, T]>;
  put(object: KubeObject): void;
  drop(object: KubeObject): void;
  /** Records that the watch has reached this version. */
  advanceTo(version: string): void;
  /** Replaces the contents with the result of a list. */
  replace(objects: readonly KubeObject[], version: string): void;
  /** Applies the response to one of our writes. It may be ahead of the watch, or behind it if the response was slow. */
  recordWrite(object: KubeObject): void;
};

type ObjectCacheOptions<T> = { transform: (object: KubeObject) => T; onChange: (key: string) => void };

/** `ahead` is true if the entry came from a write response that the watch has not reached yet. */
type Entry<T> = { value: T; version: string; ahead: boolean };

/**
 * Creates a cache in which an older state never replaces a newer one. Lists and watch events arrive in version order,
 * but the response to one of our writes can arrive after the watch has reported a later change. Applying it would
 * permanently hide that change.
 */
export function createObjectCache<T>({ transform, onChange }: ObjectCacheOptions<T>): ObjectCache<T> {
  const store = new Map<string, Entry<T>>();
  let watchedVersion = '0';
  const set = (object: KubeObject, ahead = false) => {
    const key = getObjectKey(object);
    store.set(key, { value: transform(object), version: object.metadata.resourceVersion, ahead });
    onChange(key);
  };
  const isOutdated = (key: string, version: string) => isNewer(store.get(key)?.version ?? '0', version);
  return {
    get: (key) => store.get(key)?.value,
    *entries() {
      for (const [key, { value }] of store) yield [key, value];
    },
    put(object) {
      if (!isOutdated(getObjectKey(object), object.metadata.resourceVersion)) set(object);
    },
    drop(object) {
      const key = getObjectKey(object);
      if (isOutdated(key, object.metadata.resourceVersion)) return;
      if (store.delete(key)) onChange(key);
    },
    advanceTo(version) {
      watchedVersion = version;
    },
    replace(objects, version) {
      // The list replaces every entry except writes that we made after it. Versions alone can't decide this, because
      // they go backward when the store is restored.
      const shouldKeep = (key: string) => {
        const entry = store.get(key);
        return entry?.ahead === true && isNewer(entry.version, version);
      };
      const keys = new Set(objects.map(getObjectKey));
      watchedVersion = version;
      for (const object of objects) if (!shouldKeep(getObjectKey(object))) set(object);
      for (const key of [...store.keys()]) {
        if (keys.has(key) || shouldKeep(key)) continue;
        store.delete(key);
        onChange(key);
      }
      for (const entry of store.values()) entry.ahead = false;
    },
    recordWrite(object) {
      if (isNewer(object.metadata.resourceVersion, watchedVersion)) set(object, true);
    },
  };
}

function getObjectKey({ metadata }: KubeObject): string {
  return metadata.namespace === undefined ? metadata.name : `${metadata.namespace}/${metadata.name}`;
}

/** A resource's versions are increasing integers of arbitrary length. */
function isNewer(version: string, otherVersion: string): boolean {
  return version.length === otherVersion.length
    ? version > otherVersion
    : version.length > otherVersion.length;
}

import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { encode, KMS_STATE_STREAM } from '@colonnade/contracts';
import type { z } from 'zod';
import { decodeEntry } from './files.ts';
import { openReplica, type Replica, type ReplicaOptions } from './replica.ts';
import { type Entries, type RootKeys, type Snapshot, sealStateKey, withNewKey } from './snapshot.ts';
import type { State } from './state.ts';

/** `has` answers from a view that is at most this old, and `settle` waits a little longer. */
const LEASE_MS = 500;

/** Modifies the entries, and returns whether anything changed. */
type Edit = (entries: Entries) => boolean;

/**
 * Stores the state in the KMS_STATE stream. Opening it also advances any root key change that is in progress.
 * @throws ColonnadeError like `openReplica`
 */
export async function openStreamState(options: ReplicaOptions): Promise<State> {
  const replica = await openReplica(options);
  await replica.update((newest) => followRootKey(newest, options));
  const { submit, ageMs } = createRounds(replica);
  const entries = () => replica.snapshot().entries;
  const place = (name: string) => `${name} in the stream ${KMS_STATE_STREAM}`;
  return {
    place,
    open() {},
    refresh: async () => void (await submit()),
    settle: () => sleep(1.1 * LEASE_MS),
    list: (group) =>
      [...entries().keys()].filter((name) => path.dirname(name) === group).map((name) => path.basename(name)),
    async read(name, schema) {
      const text = entries().get(name);
      return text === undefined ? undefined : decodeEntry(place(name), schema, Buffer.from(text));
    },
    async has(name) {
      if (ageMs() >= LEASE_MS) await submit();
      return entries().has(name);
    },
    create: (name, schema, content) =>
      submit((all) => !all.has(name) && put(all, name, textOf(schema, content))),
    replace: async (name, schema, content) =>
      void (await submit((all) => put(all, name, textOf(schema, content)))),
    remove: (name) => submit((all) => all.delete(name)),
    add: async (name, amount) =>
      void (await submit((all) => put(all, name, (all.get(name) ?? '') + '.'.repeat(amount)))),
    total: (name) => entries().get(name)?.length ?? 0,
  };
}

/**
 * While the old root key is configured, processes that have only that key may still be running, and they need the
 * snapshot key to stay the same. The snapshot key is therefore replaced by the first process that starts without the
 * old root key.
 */
function followRootKey(newest: Snapshot, { root, oldRoot }: RootKeys): Partial<Snapshot> | undefined {
  if (oldRoot === undefined || oldRoot.id === root.id)
    return newest.isKeyExposed ? withNewKey(root, newest) : undefined;
  if (newest.sealedKey.root !== oldRoot.id) return undefined;
  return { sealedKey: sealStateKey(root, newest.key), isKeyExposed: true };
}

/**
 * Batches access to the stream into rounds. All callers that arrive during one round share the next, which does one
 * read and one write for all their edits.
 */
function createRounds(replica: Replica) {
  let freshAtMs = Number.NEGATIVE_INFINITY;
  let last: Promise<unknown> = Promise.resolve();
  let next: { edits: Edit[]; results: Promise<boolean[]> } | undefined;
  const run = async (edits: readonly Edit[]): Promise<boolean[]> => {
    next = undefined;
    const startedMs = performance.now();
    let results: boolean[] = [];
    await replica.update((newest) => {
      if (edits.length === 0) return undefined;
      const entries = new Map(newest.entries);
      results = edits.map((edit) => edit(entries));
      return results.includes(true) ? { entries } : undefined;
    });
    freshAtMs = startedMs;
    return results;
  };
  return {
    ageMs: () => performance.now() - freshAtMs,
    async submit(edit?: Edit): Promise<boolean> {
      if (next === undefined) {
        const edits: Edit[] = [];
        next = { edits, results: last.then(() => run(edits)) };
        last = next.results.catch(() => {});
      }
      const at = edit === undefined ? -1 : next.edits.push(edit) - 1;
      return (await next.results)[at] ?? false;
    },
  };
}

function put(entries: Entries, name: string, text: string): boolean {
  const isChanged = entries.get(name) !== text;
  entries.set(name, text);
  return isChanged;
}

function textOf<S extends z.ZodType>(schema: S, content: z.output<S>): string {
  return Buffer.from(encode(schema, content)).toString();
}

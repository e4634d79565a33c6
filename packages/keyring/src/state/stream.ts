import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { encode, KMS_STATE_STREAM } from '@colonnade/contracts';
import type { z } from 'zod';
import { decodeEntry } from './files.ts';
import { openReplica, type ReplicaOptions, type StateReplica } from './replica.ts';
import {
  type RootKeys,
  type StateEntries,
  type StateSnapshot,
  sealSnapshotKey,
  withNewKey,
} from './snapshot.ts';
import type { KmsStateStore } from './state.ts';

/** `has` answers from a view that is at most this old, and `settle` waits a little longer. */
const LEASE_MS = 500;

/** Modifies the entries, and returns whether anything changed. */
type Edit = (entries: StateEntries) => boolean;

/**
 * Stores the state in the KMS_STATE stream. Opening it also advances any root key change that is in progress.
 * @throws ColonnadeError like `openReplica`
 */
export async function openStreamState(options: ReplicaOptions): Promise<KmsStateStore> {
  const replica = await openReplica(options);
  await replica.update((newest) => advanceRootKeyChange(newest, options));
  const { submit, ageMs } = createEditBatcher(replica);
  const entries = () => replica.snapshot().entries;
  const locate = (name: string) => `${name} in the stream ${KMS_STATE_STREAM}`;
  return {
    locate,
    open() {},
    refresh: async () => void (await submit()),
    settle: () => sleep(1.1 * LEASE_MS),
    list: (group) =>
      [...entries().keys()].filter((name) => path.dirname(name) === group).map((name) => path.basename(name)),
    async read(name, schema) {
      const text = entries().get(name);
      return text === undefined ? undefined : decodeEntry(locate(name), schema, Buffer.from(text));
    },
    async has(name) {
      if (ageMs() >= LEASE_MS) await submit();
      return entries().has(name);
    },
    create: (name, schema, content) =>
      submit((draft) => !draft.has(name) && put(draft, name, encodeContent(schema, content))),
    replace: async (name, schema, content) =>
      void (await submit((draft) => put(draft, name, encodeContent(schema, content)))),
    remove: (name) => submit((draft) => draft.delete(name)),
    addToCounter: async (name, amount) =>
      void (await submit((draft) => put(draft, name, (draft.get(name) ?? '') + '.'.repeat(amount)))),
    readCounter: (name) => entries().get(name)?.length ?? 0,
  };
}

/**
 * While the old root key is configured, processes that have only that key may still be running, and they need the
 * snapshot key to stay the same. The snapshot key is therefore replaced by the first process that starts without the
 * old root key.
 */
function advanceRootKeyChange(
  newest: StateSnapshot,
  { root, oldRoot }: RootKeys,
): Partial<StateSnapshot> | undefined {
  if (oldRoot === undefined || oldRoot.id === root.id)
    return newest.isKeyExposed ? withNewKey(root, newest) : undefined;
  if (newest.sealedKey.root !== oldRoot.id) return undefined;
  return { sealedKey: sealSnapshotKey(root, newest.key), isKeyExposed: true };
}

/**
 * Batches access to the stream. All callers that arrive during one batch share the next, which does one read and one
 * write for all their edits.
 */
function createEditBatcher(replica: StateReplica) {
  let freshAtMs = Number.NEGATIVE_INFINITY;
  let lastBatch: Promise<unknown> = Promise.resolve();
  let nextBatch: { edits: Edit[]; results: Promise<boolean[]> } | undefined;
  const run = async (edits: readonly Edit[]): Promise<boolean[]> => {
    nextBatch = undefined;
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
      if (nextBatch === undefined) {
        const edits: Edit[] = [];
        nextBatch = { edits, results: lastBatch.then(() => run(edits)) };
        lastBatch = nextBatch.results.catch(() => {});
      }
      const index = edit === undefined ? -1 : nextBatch.edits.push(edit) - 1;
      return (await nextBatch.results)[index] ?? false;
    },
  };
}

function put(entries: StateEntries, name: string, text: string): boolean {
  const isChanged = entries.get(name) !== text;
  entries.set(name, text);
  return isChanged;
}

function encodeContent<S extends z.ZodType>(schema: S, content: z.output<S>): string {
  return Buffer.from(encode(schema, content)).toString();
}

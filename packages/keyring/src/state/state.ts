import { ColonnadeError } from '@colonnade/contracts';
import type { z } from 'zod';

/**
 * The state that all crypto-kms processes share: small JSON entries with names such as `readers/1a2b.json`, stored in a
 * folder or a stream. Every method can throw a ColonnadeError. `misconfigured` means that an entry is corrupt, and any
 * other code is worth retrying.
 */
export type KmsStateStore = {
  /** Prepares a group of entries, such as `readers`. */
  open(group: string): void;
  /** Makes every change that any process has already completed visible to later reads. */
  refresh(): Promise<void>;
  /** Returns the base names of a group's entries. */
  list(group: string): string[];
  read<S extends z.ZodType>(name: string, schema: S): Promise<z.output<S> | undefined>;
  /**
   * Cheap enough to call on every request, and needs no `refresh`. It may miss a change until the writer's `settle` has
   * returned.
   */
  has(name: string): Promise<boolean>;
  /** Waits until this process's changes are visible to `has` in every process. */
  settle(): Promise<void>;
  /**
   * Creates an entry. If several processes try at once, exactly one succeeds.
   * @returns false if the entry exists
   */
  create<S extends z.ZodType>(name: string, schema: S, content: z.output<S>): Promise<boolean>;
  replace<S extends z.ZodType>(name: string, schema: S, content: z.output<S>): Promise<void>;
  /**
   * Removes an entry. If several processes try at once, exactly one succeeds.
   * @returns false if there is no such entry
   */
  remove(name: string): Promise<boolean>;
  /** Adds to a counter. Each unit is stored as one byte, so amounts must be small. */
  addToCounter(name: string, amount: number): Promise<void>;
  readCounter(name: string): number;
  /** Describes an entry's location for error messages. */
  locate(name: string): string;
};

/** Reads an entry, creating it if needed. Processes that race to create it all get the same content. */
export async function readOrCreateEntry<S extends z.ZodType>(
  state: KmsStateStore,
  name: string,
  schema: S,
  buildContent: () => Promise<z.output<S>> | z.output<S>,
): Promise<z.output<S>> {
  const existing = await state.read(name, schema);
  if (existing !== undefined) return existing;
  await state.create(name, schema, await buildContent());
  const created = await state.read(name, schema);
  if (created !== undefined) return created;
  throw new ColonnadeError(
    'misconfigured',
    `${state.locate(name)} disappeared while the service was starting`,
  );
}

/** Entries are removed in batches, because a stream writes only one snapshot per batch. */
const REMOVAL_BATCH_SIZE = 200;

export async function removeExpiredEntries<S extends z.ZodType>(
  state: KmsStateStore,
  group: string,
  schema: S,
  hasExpired: (content: z.output<S>) => boolean,
): Promise<void> {
  const expired: string[] = [];
  for (const name of state.list(group)) {
    const content = await state.read(`${group}/${name}`, schema);
    if (content !== undefined && hasExpired(content)) expired.push(`${group}/${name}`);
  }
  while (expired.length > 0) await Promise.all(expired.splice(0, REMOVAL_BATCH_SIZE).map(state.remove));
}

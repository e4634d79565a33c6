import { ColonnadeError } from '@colonnade/contracts';
import type { z } from 'zod';

/**
 * What all processes of crypto-kms share: small JSON entries with names such as `readers/1a2b.json`, in a folder or in a
 * stream. Everything here throws a ColonnadeError: `misconfigured` for a broken entry, else one that is worth a retry.
 */
export type State = {
  /** Prepares a group of entries, such as `readers`. */
  open(group: string): void;
  /** After this, reads show every change that any process had finished before. */
  refresh(): Promise<void>;
  /** The last parts of the names in a group. */
  list(group: string): string[];
  read<S extends z.ZodType>(name: string, schema: S): Promise<z.output<S> | undefined>;
  /** Cheap enough for each request, and needs no `refresh`. It may miss a change until `settle` has returned. */
  has(name: string): Promise<boolean>;
  /** Waits until `has` shows this process's changes in every process. */
  settle(): Promise<void>;
  /** When several processes try at once, one succeeds. @returns false when the entry exists */
  create<S extends z.ZodType>(name: string, schema: S, content: z.output<S>): Promise<boolean>;
  replace<S extends z.ZodType>(name: string, schema: S, content: z.output<S>): Promise<void>;
  /** When several processes try at once, one succeeds. @returns false when there is no such entry */
  remove(name: string): Promise<boolean>;
  /** Adds to a counter. It is kept as that many bytes, so amounts must be small. */
  add(name: string, amount: number): Promise<void>;
  total(name: string): number;
  /** Where an entry is, for messages. */
  place(name: string): string;
};

/** Reads an entry, and creates it where there is none. Processes that start at once end with the same one. */
export async function readOrCreate<S extends z.ZodType>(
  state: State,
  name: string,
  schema: S,
  make: () => Promise<z.output<S>> | z.output<S>,
): Promise<z.output<S>> {
  const known = await state.read(name, schema);
  if (known !== undefined) return known;
  await state.create(name, schema, await make());
  const made = await state.read(name, schema);
  if (made !== undefined) return made;
  throw new ColonnadeError('misconfigured', `${state.place(name)} vanished while the service started`);
}

/** Entries that are removed together: a stream writes one snapshot for them. */
const REMOVED_AT_ONCE = 200;

/** Removes the entries of a group that have expired. */
export async function removeExpired<S extends z.ZodType>(
  state: State,
  group: string,
  schema: S,
  hasExpired: (content: z.output<S>) => boolean,
): Promise<void> {
  const expired: string[] = [];
  for (const name of state.list(group)) {
    const content = await state.read(`${group}/${name}`, schema);
    if (content !== undefined && hasExpired(content)) expired.push(`${group}/${name}`);
  }
  while (expired.length > 0) await Promise.all(expired.splice(0, REMOVED_AT_ONCE).map(state.remove));
}

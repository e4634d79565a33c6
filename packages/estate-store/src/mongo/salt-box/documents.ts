import type { Value } from '@colonnade/value';

/**
 * The contents of a Salt.Box database, with each list in creation order. An `id` is the document's `_id` in
 * hexadecimal. A string field that is absent or has another type is read as empty.
 */
export type SaltBoxData = {
  masters: readonly { name: string; status: string }[];
  minions: readonly SaltBoxMinion[];
  collections: readonly SaltBoxCollection[];
  templates: readonly SaltBoxTemplate[];
  tasks: readonly SaltBoxTask[];
  pillars: readonly SaltBoxPillar[];
};

export type SaltBoxMinion = { id: string; master: string; name: string };

export type SaltBoxCollection = {
  id: string;
  title: string;
  /** Empty for a root. */
  parentId: string;
  /**
   * The IDs of the minions that match the collection's own query, ignoring its parents, or the reason why the query was
   * skipped.
   */
  matches: { minions: ReadonlySet<string> } | { skipped: string };
};

/** `schema` describes all of the function's arguments. It is undefined if it contains a type that JSON lacks. */
export type SaltBoxTemplate = { id: string; title: string; schema: Value | undefined };

/** `status` is the latest status. `minions` holds IDs, and is read only for tasks that have not ended. */
export type SaltBoxTask = {
  id: string;
  templateId: string;
  status: string;
  hasEnded: boolean;
  minions: readonly string[];
};

export type SaltBoxPillar = {
  id: string;
  tgtType: string;
  tgtId: string;
  pillarenv: string;
  name: string;
  isSecret: boolean;
  /** The stored value, so a secret is still encrypted. Undefined if it contains a type that JSON lacks. */
  value: Value | undefined;
  createdMs: number;
  modifiedMs: number;
};

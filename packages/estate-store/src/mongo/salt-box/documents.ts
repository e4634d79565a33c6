import type { Value } from '@colonnade/value';

/**
 * What a database of Salt.Box holds, each list in the order of creation. An `id` is the document's `_id` in hexadecimal
 * digits. A text that is absent, or has another type, is empty.
 */
export type SaltBox = {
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
  /** The ids of the minions that match its own query, whatever its parents ask; or why the query was not run. */
  matches: { minions: ReadonlySet<string> } | { skipped: string };
};

/** `schema` describes all arguments of the function. Undefined: it has a type that JSON lacks. */
export type SaltBoxTemplate = { id: string; title: string; schema: Value | undefined };

/** `status` is the newest one. `minions` are ids, and are read only for a task that has not ended. */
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
  /** As it is stored, so a secret is encrypted. Undefined: it has a type that JSON lacks. */
  value: Value | undefined;
  createdMs: number;
  modifiedMs: number;
};

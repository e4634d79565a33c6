import type { BulkRecord } from '@colonnade/contracts';

/** The reason a file was rejected. Line numbers start at 1. */
export type Problem = { file: string; line?: number; reason: string };

/** A warning that doesn't block the import. */
export type Note = { file: string; line?: number; reason: string };

/** If there are problems, the records are incomplete and should not be imported. */
export type Converted = {
  records: BulkRecord[];
  problems: Problem[];
  notes: Note[];
  /** The `secrets` globs that matched at least one pillar. */
  sealed: ReadonlySet<string>;
};

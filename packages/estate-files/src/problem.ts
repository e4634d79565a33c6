import type { BulkRecord } from '@colonnade/contracts';
import type { NormalizedScalar } from '@colonnade/value';

/** The reason a file was rejected. Line numbers start at 1. */
export type FileProblem = { file: string; line?: number; reason: string };

/** A warning that doesn't block the import. */
export type FileWarning = {
  file: string;
  line?: number;
  reason: string;
  /** Set if the warning is about a scalar that is stored differently from how it is written. */
  respelling?: NormalizedScalar;
};

/** If there are problems, the records are incomplete and should not be imported. */
export type ConversionResult = {
  records: BulkRecord[];
  problems: FileProblem[];
  notes: FileWarning[];
  /** The `secrets` globs that matched at least one pillar. */
  matchedSecretGlobs: ReadonlySet<string>;
};

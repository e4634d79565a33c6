import { DEFAULT_MAX_DELETIONS, int, zMovedEntries, zRepositoryId } from '@colonnade/contracts';
import { z } from 'zod';

export const SETTINGS_FILE = 'estate.yaml';
/** Marks the folder of a repository that owns only part of the estate. */
export const PARTIAL_ESTATE_MARKER_FILE = 'PARTIAL.md';
/** Holds what a team's repository inherits, in the same layout. Only `pull` writes it, and only `render` reads it. */
export const INHERITED_FOLDER = 'inherited';
export const FOLDER_FORMAT_VERSION = 1;

const zPaths = z.array(z.string()).nullish();

/** The contents of estate.yaml. Before the first pull, it might contain only `not_secret`. */
export const zFolderSettings = z.strictObject({
  version: int()
    .refine(
      (version) => version === FOLDER_FORMAT_VERSION,
      `must be ${FOLDER_FORMAT_VERSION}; a later release wrote this folder`,
    )
    .optional(),
  repository: zRepositoryId.optional(),
  /** The estate's clock at the last pull. */
  seen: int().optional(),
  max_deletions: int().optional(),
  not_secret: zPaths,
  drop_generated: zPaths,
  moved: zMovedEntries.nullish(),
});
export type FolderSettings = z.output<typeof zFolderSettings>;

export const INITIAL_SETTINGS_YAML = `# "colonnade pull" sets seen. The other settings are yours.
version: ${FOLDER_FORMAT_VERSION}
max_deletions: ${DEFAULT_MAX_DELETIONS}
`;

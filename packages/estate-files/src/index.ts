export { toJsonLines } from './json-lines.ts';
export { convertMinionFiles } from './minion-files.ts';
export type { ConversionResult, FileProblem, FileWarning } from './problem.ts';
export { computePullFileChanges } from './repository/compute-pull.ts';
export { wouldOverwriteEdits } from './repository/overwritten-edits.ts';
export {
  type EstateFolder,
  type LocatedRecord,
  readEstateFolder,
} from './repository/read-folder.ts';
export { classifyEstateFile } from './repository/scope-paths.ts';
export {
  type FolderSettings,
  INHERITED_FOLDER,
  PARTIAL_ESTATE_MARKER_FILE,
  SETTINGS_FILE,
} from './repository/settings.ts';
export type { StoredCollection } from './salt-rules.ts';
export { convertSaltTree, type SaltTreeOptions } from './salt-tree.ts';
export { finishSteps, type Steps } from './steps.ts';

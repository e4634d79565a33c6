export { checkJson, type NeededFileRule, trackFileCopies } from './file-copies.ts';
export { listLostFiles, type NeededFile, registerNeededFiles } from './needed-files.ts';

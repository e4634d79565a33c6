export { checkJson, type NeededFileRule, trackFileCopies } from './copies.ts';
export { listLostFiles, type NeededFile, registerNeededFiles } from './needed-files.ts';

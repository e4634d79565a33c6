export { checkJson, type FileRule, keepCopies } from './copies.ts';
export { listLostFiles, type NeededFile, needAtRestart } from './needed-files.ts';

export { checkJson, type NeededFileRule, trackInMemoryFileCopies } from './file-copies.ts';
export { listLostFiles, type NeededFile, registerNeededFiles } from './needed-files.ts';

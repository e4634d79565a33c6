export { type DateGuard, type DateWatch, type RunningDateGuard, startDateGuard } from './guard.ts';
export { createFolderDateStore, type DateStore } from './store.ts';

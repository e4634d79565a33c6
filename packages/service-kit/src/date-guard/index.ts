export { type DateGuard, type ExtendedDateGuard, type RunningDateGuard, startDateGuard } from './guard.ts';
export { createFolderDateStore, type LastSeenDateStore } from './store.ts';

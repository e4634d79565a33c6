export { type DateGuard, type RunningDateGuard, startDateGuard } from './guard.ts';
export { type DateMemory, rememberInFile } from './memory.ts';

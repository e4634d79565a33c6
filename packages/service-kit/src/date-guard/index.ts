export { type DateGuard, type DateWatch, type RunningDateGuard, startDateGuard } from './guard.ts';
export { type DateMemory, rememberInFolder } from './memory.ts';

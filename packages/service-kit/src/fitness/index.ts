export {
  type FallbackFitnessRegistry,
  type FitnessMonitor,
  type FitnessOptions,
  startFitnessMonitor,
} from './fitness.ts';
export { checkWritable } from './writable.ts';

export {
  type FitnessMonitor,
  type FitnessOptions,
  type FitnessRegistry,
  startFitnessMonitor,
} from './fitness.ts';
export { checkWritable } from './writable.ts';

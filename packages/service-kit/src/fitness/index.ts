export { type Fitness, type FitnessOptions, startFitness, type Witness } from './fitness.ts';
export { checkWritable } from './writable.ts';

// Errors, limits and names, without the message schemas. Worker threads that import only this start much faster.
export * from './enc.ts';
export * from './errors.ts';
export * from './limits.ts';
export * from './names.ts';
export * from './pillarenv.ts';
export * from './secret-order.ts';
export * from './stored-outline.ts';
export * from './task-states.ts';

// Errors, limits and names, without the schemas of messages. A worker thread that needs no more starts much sooner.
export * from './enc.ts';
export * from './errors.ts';
export * from './limits.ts';
export * from './names.ts';
export * from './pillarenv.ts';
export * from './secret-order.ts';
export * from './stored-outline.ts';
export * from './task-states.ts';

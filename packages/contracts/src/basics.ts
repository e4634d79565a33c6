// Errors, limits and names, without the message schemas. Worker threads that import only this start much faster.

export * from './bridge/id-order.ts';
export * from './clock-jumps.ts';
export * from './errors.ts';
export * from './events/trace-context.ts';
export * from './health/replaced-files.ts';
export * from './limits.ts';
export * from './names.ts';
export * from './pillars/enc.ts';
export * from './pillars/inventory-grains.ts';
export * from './pillars/pillarenv.ts';
export * from './pillars/secret-order.ts';
export * from './pillars/service-members.ts';
export * from './pillars/stored-outline.ts';
export * from './pillars/task-lifecycle.ts';
export * from './pillars/task-states.ts';

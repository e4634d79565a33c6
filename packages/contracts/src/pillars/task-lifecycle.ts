import { ColonnadeError } from '../errors.ts';

export const TASK_STATES = ['created', 'running', 'succeeded', 'failed', 'cancelled'] as const;
export type TaskState = (typeof TASK_STATES)[number];

const NEXT_STATES: Readonly<Record<TaskState, readonly TaskState[]>> = {
  created: ['running', 'succeeded', 'failed', 'cancelled'],
  running: ['succeeded', 'failed', 'cancelled'],
  succeeded: [],
  failed: [],
  cancelled: [],
};

export function isEndState(state: TaskState): boolean {
  return NEXT_STATES[state].length === 0;
}

/** Whether a task has neither ended nor expired. */
export function isLiveTask(
  { state, expiresAtMs }: { state: TaskState; expiresAtMs: number | undefined },
  nowMs: number,
): boolean {
  return !isEndState(state) && (expiresAtMs === undefined || expiresAtMs > nowMs);
}

/** @throws ColonnadeError conflict */
export function checkTaskTransition(from: TaskState, to: TaskState): void {
  if (NEXT_STATES[from].includes(to)) return;
  throw new ColonnadeError('conflict', `a task that is ${from} cannot become ${to}`);
}

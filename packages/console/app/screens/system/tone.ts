import type { Part } from '@colonnade/contracts';

/** `busy` and `idle` are for work that is under way, or that has not begun. */
export type Tone = Part['state'] | 'busy' | 'idle';
export type Status = { tone: Tone; text: string };

import type { HealthPart } from '@colonnade/contracts';

/** `busy` and `idle` are for work that is under way, or that has not begun. */
export type Tone = HealthPart['state'] | 'busy' | 'idle';
export type BadgeStatus = { tone: Tone; text: string };

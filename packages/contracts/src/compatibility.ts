import { ColonnadeError } from './errors.ts';

/** The earlier release whose output scripts still expect, or undefined for today's. */
export type Compatibility = '0.4' | undefined;

export const COMPATIBILITY_RULE = 'must be exactly 0.4, or unset for the current behavior';

/** An empty variable counts as unset. */
export function isCompatibility(text: string | undefined): text is Compatibility | '' {
  return !text || text === '0.4';
}

/** @throws ColonnadeError `misconfigured` */
export function readCompatibility(env: Readonly<Record<string, string | undefined>>): Compatibility {
  const { COMPATIBILITY: text } = env;
  if (isCompatibility(text)) return text || undefined;
  throw new ColonnadeError('misconfigured', `the environment variable COMPATIBILITY ${COMPATIBILITY_RULE}`);
}

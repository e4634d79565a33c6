import type { HealthCheckName, HealthProblem } from '@colonnade/contracts';

/** The result of one check on one subject. Both the report and the metrics are built from findings. */
export type Finding = {
  check: HealthCheckName;
  /** The subject's name, which becomes the `about` label in metrics. */
  about: string;
  /** The fraction of its space in use, from 0 to 1. */
  used?: number;
  /** The expiration time, in epoch milliseconds. */
  endsAtMs?: number;
  problem?: Omit<HealthProblem, 'kind'> | undefined;
};

/** A stream, inbox or disk is reported as a problem once this fraction of it is used. */
export const FILLING = 0.7;

export const describeFill = (used: number): string => `${Math.floor(100 * used)} % full`;

/** Builds the finding for a component that did not respond. */
export function unanswering(about: string, title: string, detail: string): Finding {
  return { check: 'service', about, problem: { urgency: 'now', title, detail } };
}

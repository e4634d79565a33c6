import type { HealthCheckName, HealthProblem } from '@colonnade/contracts';

/** What one check saw of one thing. The report and the metrics are both made of findings. */
export type Finding = {
  check: HealthCheckName;
  /** The thing's name, which is the label `about` of the metrics. */
  about: string;
  /** The share of its space that is used, from 0 to 1. */
  used?: number;
  /** When it ends, milliseconds since 1970. */
  endsAtMs?: number;
  problem?: Omit<HealthProblem, 'kind'> | undefined;
};

/** The used share from which a stream, an inbox or a disk is a problem. */
export const FILLING = 0.7;

/** Such as `75 % full`. */
export const describeFill = (used: number): string => `${Math.floor(100 * used)} % full`;

/** A part that did not answer, with what it takes to ask it. */
export function unanswering(about: string, title: string, detail: string): Finding {
  return { check: 'service', about, problem: { urgency: 'now', title, detail } };
}

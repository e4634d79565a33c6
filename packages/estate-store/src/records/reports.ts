import type { CredentialKind } from '@colonnade/contracts';

/** A source's latest report. Like `MinionStateRow`, this is evidence. The ID says which kind a row is. */
export type EvidenceReportRow = MasterReportRow | RefusedMinionsRow | CredentialUsageRow | GenerationsRow;

export type MasterReportRow = {
  id: `master:${string}`;
  incarnation: string;
  /** When the master was first seen, and when it last got a pillar. */
  seenAtMs?: number;
  servedAtMs?: number;
  /** `MasterHosts` as JSON. */
  hosts?: string;
};

type RefusedMinionsRow = {
  id: `refused:${string}`;
  incarnation: string;
  /** A list of `RefusedMinion` as JSON, newest first. */
  refused: string;
};

/** Describes a token or an enrollment. */
export type CredentialUsageRow = {
  id: `credential:${string}`;
  incarnation: string;
  /** An enrollment that was used is an `identity`. */
  kind?: CredentialKind;
  expiresAtMs?: number;
  usedAtMs?: number;
};

type GenerationsRow = {
  id: typeof GENERATIONS_REPORT_KEY;
  incarnation: string;
  /** The last generation up to which no report is missing. */
  generation: string;
};

/** An unregistered minion whose requests have failed from `sinceMs` to `atMs`, with the last cause. */
export type RefusedMinion = {
  id: string;
  code: string;
  reason: string;
  sinceMs: number;
  atMs: number;
  /** The hosts that list its Salt key, once any has. */
  keyHosts?: readonly string[];
};

export function parseRefusedMinions(
  row: RefusedMinionsRow | undefined,
  incarnation: string,
): RefusedMinion[] {
  return row?.incarnation === incarnation ? JSON.parse(row.refused) : [];
}

export const GENERATIONS_REPORT_KEY = 'generations';
export const masterReportKey = (master: string): MasterReportRow['id'] => `master:${master}`;
export const refusedMinionsKey = (master: string): RefusedMinionsRow['id'] => `refused:${master}`;
export const credentialUsageKey = (id: string): CredentialUsageRow['id'] => `credential:${id}`;

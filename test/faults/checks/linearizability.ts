import { spawn } from 'node:child_process';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { buildGo } from '@colonnade/test-support/go';
import {
  ABSENT,
  type RegisterOperation,
  type RunHistory,
  recordViolation,
  type ValueId,
} from '../history.ts';
import { type GroundTruth, getInitialValue, type RegisterVersion, UNKNOWN_SECRET } from './ground-truth.ts';

type CheckerOperation = Pick<
  RegisterOperation,
  'client' | 'kind' | 'expect' | 'value' | 'call' | 'return'
> & {
  outcome: 'ok' | 'refused' | 'maybe';
};
type CheckerResult = { key: string; result: 'ok' | 'illegal' | 'undecided'; stuck?: CheckerOperation };

const CHECKER_TIMEOUT_MS = 60_000;

/** Builds the linearizability checker if necessary, and returns its path. */
export function buildChecker(): Promise<string> {
  return buildGo(path.join(import.meta.dirname, '..', 'checker'));
}

/**
 * Checks that each register is linearizable: everything that clients saw over HTTP and in merges must fit a single
 * order in which every call takes effect between its start and its end.
 * @returns the number of registers checked
 */
export async function checkLinearizability(history: RunHistory, truth: GroundTruth): Promise<number> {
  const end =
    history.operations.concat().reduce((latest, operation) => Math.max(latest, operation.return), 0) + 1e9;
  const byKey = new Map<string, CheckerOperation[]>();
  const add = (key: string, operation: CheckerOperation | undefined) => {
    if (operation === undefined) return;
    const list = byKey.get(key) ?? [];
    byKey.set(key, list);
    list.push(operation);
  };
  const seen = new Set(history.merges.flatMap(({ seen }) => [...seen.values()]));
  for (const operation of history.operations)
    add(operation.key, resolveOutcome(operation, truth.get(operation.key) ?? [], seen, end));
  for (const { client, call, return: returnedAt, seen } of history.merges) {
    for (const [key, value] of seen) {
      add(key, { client, kind: 'read', expect: ABSENT, value, outcome: 'ok', call, return: returnedAt });
    }
  }
  const registers = [...byKey].map(([key, operations]) => ({ key, init: getInitialValue(key), operations }));
  for (const { key, result, stuck } of await runChecker(registers)) {
    if (result === 'ok') continue;
    const detail = stuck === undefined ? '' : `; no valid order includes ${JSON.stringify(stuck)}`;
    recordViolation(
      history,
      result === 'illegal' ? 'not linearizable' : 'linearizability undecided',
      `${key}${detail}`,
    );
  }
  return registers.length;
}

/** Resolves an unknown outcome from the estate's stored versions, if they leave no doubt. */
function resolveOutcome(
  operation: RegisterOperation,
  versions: readonly RegisterVersion[],
  seen: ReadonlySet<ValueId>,
  end: number,
): CheckerOperation | undefined {
  const { client, kind, expect, value, outcome, call, return: returnedAt, pid } = operation;
  const base = { client, kind, expect, value, call };
  if (outcome === 'ok') return { ...base, outcome, return: returnedAt };
  if (kind === 'read' || (kind === 'set' && outcome === 'refused')) return undefined;
  if (outcome === 'refused') return { ...base, outcome, return: returnedAt };
  const uncertainWrite = { ...base, outcome: 'maybe', return: end } as const;
  if (kind === 'set') return versions.some(({ id }) => id === value) ? uncertainWrite : undefined;
  if (value === ABSENT)
    return versions.some((version) => version.op === 'delete' && version.pid === pid)
      ? uncertainWrite
      : undefined;
  if (seen.has(value) || versions.some(({ id }) => id === value)) return { ...uncertainWrite, outcome: 'ok' };
  return versions.some(({ id }) => id === UNKNOWN_SECRET) ? uncertainWrite : undefined;
}

async function runChecker(registers: readonly unknown[]): Promise<CheckerResult[]> {
  const child = spawn(await buildChecker(), { stdio: ['pipe', 'pipe', 'inherit'] });
  child.stdin.end(JSON.stringify({ limitMs: CHECKER_TIMEOUT_MS, registers }));
  const output = await text(child.stdout);
  return JSON.parse(output) as CheckerResult[];
}

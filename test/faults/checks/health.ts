// The health oracle compares what `health` reported with what the clients experienced.
import { setTimeout as delay } from 'node:timers/promises';
import type { HealthProblem } from '@colonnade/contracts';
import type { ApiClient } from '@colonnade/embedded';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';
import {
  getCallTime,
  getReturnTime,
  type HealthSample,
  type RunHistory,
  recordViolation,
} from '../history.ts';

const POLL_MS = 5000;
/** A client that has failed for this long must show up in `health`. */
const SUSTAINED_US = 45_000_000;
const CLEAR_WAIT = { limitMs: 60_000, everyMs: 1000 };
/** A drop stays listed for an hour, so it says nothing about the present. */
const DROP_CHECK = 'dropping';

export type HealthApi = Pick<ApiClient, 'send'>;

/** Records each pillar-api's answers until `stop` aborts. */
export async function pollHealth(
  apis: readonly HealthApi[],
  history: RunHistory,
  stop: AbortSignal,
): Promise<void> {
  const poll = async (api: HealthApi) => {
    while (!stop.aborted) {
      history.health.push(await sampleHealth(api));
      await delay(POLL_MS, undefined, { signal: stop }).catch(() => {});
    }
  };
  await Promise.all(apis.map(poll));
}

/** Reports `stuck health` unless every pillar-api is free of problems soon after a recovery. */
export async function waitUntilHealthy(apis: readonly HealthApi[], history: RunHistory): Promise<void> {
  let remaining: string[] = [];
  const isClear = async () => {
    remaining = (await Promise.all(apis.map(sampleHealth))).flatMap(({ problems }) => problems);
    return remaining.length === 0;
  };
  await waitFor('health to clear', isClear, CLEAR_WAIT).catch(() =>
    recordViolation(
      history,
      'stuck health',
      `${CLEAR_WAIT.limitMs / 1000} s after recovery: ${remaining.join('; ')}`,
    ),
  );
}

/**
 * Reports `silent health` for each sustained outage during which a pillar-api listed no problem.
 * @returns the number of sustained outages that had a health sample to check
 */
export function checkHealth(history: RunHistory): number {
  let checkedOutages = 0;
  for (const { client, from, to } of history.outages) {
    const samples = history.health.filter(
      (sample) => sample.call >= from + SUSTAINED_US && sample.return <= to,
    );
    if (samples.length > 0) checkedOutages += 1;
    const silentSample = samples.find(({ problems }) => problems.length === 0);
    if (silentSample === undefined) continue;
    const seconds = Math.round((silentSample.call - from) / 1e6);
    recordViolation(
      history,
      'silent health',
      `no problem was listed after ${seconds} s of failures for ${client}`,
    );
  }
  return checkedOutages;
}

/** An error counts as a problem, because nobody would mistake it for good health. */
async function sampleHealth(api: HealthApi): Promise<HealthSample> {
  const call = getCallTime();
  const response = await api.send('GET', '/health').catch(() => undefined);
  const times = { call, return: getReturnTime() };
  if (response?.status !== 200)
    return { ...times, problems: [`GET /health: ${response?.status ?? 'no answer'}`] };
  const { problems } = toPlain(response.value ?? null) as unknown as { problems: HealthProblem[] };
  const current = problems.filter(({ check }) => check !== DROP_CHECK);
  return { ...times, problems: current.map(({ title, detail }) => `${title} (${detail})`) };
}

// Steps that observe more than one command's output, or that have to wait for it to settle.
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { stringifyOrdered } from '@colonnade/value';
import { requestPillar } from '../../upgrade/request-pillar.ts';
import { readFiles } from '../hook-recorder.ts';
import { type JsonObject, readStep, type ScenarioStep } from './step.ts';

export const SERVICES = ['audit-sink', 'crypto-kms', 'hook-runner', 'pillar-api', 'pillar-merger'];

type Health = {
  problems: { kind: string }[];
  services: unknown[];
  processes: unknown[];
  parts?: { name: string; note?: string }[];
  minions?: Record<string, number>;
};

/** The scenario only causes problems with hooks and generations, so any other is expected to pass. */
export function probeHealth(situation: string, minions: Record<string, number> = {}): ScenarioStep {
  const isSettled = ({ exit, stdout }: JsonObject) => {
    if (exit !== 0) return false;
    const report: Health = JSON.parse(String(stdout));
    return (
      report.problems.every(({ kind }) => kind === 'hook' || kind === 'generation') &&
      [report.services, report.processes].every(({ length }) => length === SERVICES.length) &&
      (report.parts ?? []).every(({ name, note }) => note === undefined || name === 'masters') &&
      Object.entries(minions).every(([state, count]) => (report.minions?.[state] ?? count) === count)
    );
  };
  return readStep('health --json', { name: `health --json, ${situation}`, isSettled });
}

/** For a healthy installation whose minions' states depend on timing. */
export const healthFindingsProbe: ScenarioStep = readStep("health --json | jq -c '{problems, warnings}'", {
  name: 'the problems and warnings of health',
  isSettled: ({ stdout }) => String(stdout).includes('"problems":[]'),
});

export const pipedHealthProbe: ScenarioStep = readStep('health', {
  isSettled: ({ stdout }) =>
    /^problems +0$/mu.test(String(stdout)) &&
    !/ [1-9]\d* waiting/u.test(String(stdout)) &&
    SERVICES.every((name) => new RegExp(`^${name} .*^host [^\\n]*${name}`, 'msu').test(String(stdout))),
});

export function probeStatus(flags = ''): ScenarioStep {
  return readStep(`status --timeout 60s ${flags}`.trim(), {
    isSettled: ({ exit, stdout }) =>
      exit === 0 &&
      !String(stdout).includes('"urgency"') &&
      SERVICES.every((name) => String(stdout).includes(name)),
  });
}

export function probeMetrics(service: string): ScenarioStep {
  const isApi = service === 'pillar-api';
  return {
    name: `the metrics of ${service}`,
    async observe({ get }) {
      // The health metrics come from the latest examination.
      if (isApi) await (await get('/health')).text();
      return { metrics: await (await get('/metrics', service)).text() };
    },
    isSettled: ({ metrics: text }) =>
      !isApi ||
      (!/^colonnade_health_problem\{check="(?!generation|rejected)/mu.test(String(text)) &&
        SERVICES.every((name) => name === 'pillar-merger' || String(text).includes(`about="${name} on `))),
  };
}

/** The number of generations depends on timing, so this keeps only the last one that finished and the last that failed. */
export const eventsProbe: ScenarioStep = readStep(
  `events list '*' --json | jq -c '.items |= (group_by(.event.type) | map(if .[0].event.type | test("generation") then last else .[] end))'`,
  { name: 'events list --json', isSettled: ({ stdout }) => String(stdout).includes('"failed_count":1') },
);

export function probeRoute(route: string): ScenarioStep {
  return {
    name: `GET ${route}`,
    async observe({ get }) {
      const response = await get(route);
      return {
        status: response.status,
        type: response.headers.get('content-type'),
        body: await response.text(),
      };
    },
  };
}

/** Requests a pillar as the master `east`. */
export function probeServedPillar(minion: string): ScenarioStep {
  return {
    name: `the pillar of ${minion}`,
    observe: async ({ dir, redisPort }) => ({
      pillar: stringifyOrdered(await requestPillar(path.join(dir, 'east'), redisPort, minion)),
    }),
  };
}

export function probeFiles(folder: string): ScenarioStep {
  return {
    name: `the files in ${folder}`,
    observe: async ({ dir }) => ({ files: await readFiles(path.join(dir, folder)).catch(String) }),
  };
}

/** Issues a credential as under `ssh -t`, and saves the output in the file `screen`. The prose around it may change. */
export function probeTokenRow(command: string): ScenarioStep {
  return {
    name: `${command}, on a terminal`,
    exits: [0],
    writes: true,
    async observe({ dir, runOnTerminal }) {
      const { code, output } = await runOnTerminal(`colonnade ${command}`);
      await writeFile(path.join(dir, 'screen'), output);
      return { exit: code, hasTokenRow: /^ *token +[\w.-]{32,}$/mu.test(output) };
    },
  };
}

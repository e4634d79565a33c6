import path from 'node:path';
import {
  ColonnadeError,
  type hooksRunManually,
  parseServiceSource,
  serviceSource,
} from '@colonnade/contracts';
import type { z } from 'zod';
import type { HookRunnerConfig } from '../config.ts';
import { getInfoFilePaths } from '../generation/info-files.ts';
import { getPolicyFolders } from '../generation/policy-folders.ts';
import { getRefreshFolder } from '../refresh-queue.ts';
import { buildEnvironment } from '../run/environment.ts';
import { selectHooks } from '../run/event-filter.ts';
import { HOOK_EVENTS, type HookEventName } from '../run/hook-events.ts';
import { listHooks } from '../run/list-hooks.ts';
import { toHookRunReply } from '../run-handler.ts';
import type { Runner } from '../runner.ts';
import { parseHookEventName } from './list-folders.ts';

type Request = z.output<typeof hooksRunManually.request>;
type Reply = z.output<typeof hooksRunManually.response>;

/** Masks variables from the runner's own environment, which may contain secrets. */
const MASK = '*******';

/**
 * Runs an event's hooks manually with the caller's parameters, without triggering the event itself. A dry run only
 * reports what would run.
 * @throws ColonnadeError `bad_request`, `unavailable`
 */
export async function runHooksManually(
  { event: name, parameters: provided = {}, dry_run = false, by }: Request,
  config: HookRunnerConfig,
  deps: {
    runner: Pick<Runner, 'run'>;
    env: Readonly<Record<string, string | undefined>>;
    nextId: () => string;
  },
  signal: AbortSignal,
): Promise<Reply> {
  const event = parseHookEventName(name);
  const parameters = completeParameters(event, provided, config);
  const folder = path.join(config.hooksDir, event);
  const allowed = Object.fromEntries(
    config.allowedEnv.map((variable) => [variable, deps.env[variable] && MASK]),
  );
  const environment = buildEnvironment(parameters, { ...deps.env, ...allowed }, config.allowedEnv);
  const baseReply = { event, folder, environment };
  if (dry_run) {
    const { hooks } = await listHooks(folder, config);
    const not_run = selectHooks(hooks, parameters).map((hook) => hook.name);
    return { ...baseReply, run: null, status: null, results: [], not_run };
  }
  const id = `hand:${deps.nextId()}`;
  const subject = `/hooks/${event} by ${by}`;
  const result = await deps.runner.run({ id, event, subject, parameters }, HOOK_EVENTS[event].veto, signal);
  return { ...baseReply, run: id, ...toHookRunReply(result) };
}

function completeParameters(
  event: HookEventName,
  provided: Readonly<Record<string, string>>,
  config: HookRunnerConfig,
): Record<string, string> {
  const expectedNames = Object.keys(HOOK_EVENTS[event].parameters);
  const unknownNames = Object.keys(provided).filter((name) => !expectedNames.includes(name));
  if (unknownNames.length > 0)
    throw invalidParametersError(`unknown parameters for ${event}: ${unknownNames.join(', ')}`);
  const implied = event === 'external-event' ? deriveEventParameters(provided) : {};
  const merged = { ...buildRunnerParameters(event, provided, config), ...implied, ...provided };
  const missing = expectedNames.filter((name) => !Object.hasOwn(merged, name));
  if (missing.length > 0) throw invalidParametersError(`missing for ${event}: ${missing.join(', ')}`);
  return Object.fromEntries(expectedNames.map((name) => [name, merged[name] ?? '']));
}

/** Fills in the variables that follow from the given ones: the event's source or service, and its full JSON. */
function deriveEventParameters(provided: Readonly<Record<string, string>>): Record<string, string> {
  const { COLONNADE_EVENT_SERVICE: service, COLONNADE_EVENT_DATA: data } = provided;
  const source = provided.COLONNADE_EVENT_SOURCE ?? (service && serviceSource(service));
  const attributes = JSON.stringify({
    specversion: '1.0',
    id: provided.COLONNADE_EVENT_ID,
    source,
    type: provided.COLONNADE_EVENT_TYPE,
    subject: provided.COLONNADE_EVENT_SUBJECT || undefined,
    time: provided.COLONNADE_EVENT_TIME,
  });
  return {
    COLONNADE_EVENT_JSON: `${attributes.slice(0, -1)},"data":${data || 'null'}}`,
    ...(source !== undefined && {
      COLONNADE_EVENT_SOURCE: source,
      COLONNADE_EVENT_SERVICE: parseServiceSource(source) ?? '',
    }),
  };
}

/**
 * Returns the parameters that only the runner can supply, such as paths. A manual run has no new policies, so the
 * active ones are used instead.
 */
function buildRunnerParameters(
  event: HookEventName,
  { RUDDER_NODE_ID: id, RUDDER_NODE_POLICY_SERVER_ID: master }: Readonly<Record<string, string>>,
  { stateDir }: HookRunnerConfig,
): Record<string, string> {
  const info = getInfoFilePaths(stateDir);
  const parameters: Record<string, string> = {
    COLONNADE_REFRESH_DIR: getRefreshFolder(stateDir),
    COLONNADE_NODES_PATH: info.minions,
    RUDDER_NODE_IDS_PATH: info.nodeIds,
    RUDDER_ERROR_MESSAGE_PATH: info.failure,
    COLONNADE_ERROR_MESSAGE: '',
  };
  if (id !== undefined && master !== undefined && isPlainFileName(id) && isPlainFileName(master)) {
    const { current, next, archive } = getPolicyFolders(stateDir, master, id);
    parameters.RUDDER_POLICIES_DIRECTORY_CURRENT = current;
    parameters.RUDDER_POLICIES_DIRECTORY_NEW = event === 'policy-generation-node-ready' ? current : next;
    parameters.RUDDER_POLICIES_DIRECTORY_ARCHIVE = archive;
  }
  const eventParameters = HOOK_EVENTS[event].parameters;
  return Object.fromEntries(
    Object.entries(parameters).filter(([name]) => Object.hasOwn(eventParameters, name)),
  );
}

/** Whether a string is a plain file name that cannot escape its folder. */
function isPlainFileName(text: string): boolean {
  return text !== '' && text !== '.' && text !== '..' && !/[/\\]/u.test(text);
}

function invalidParametersError(reason: string): ColonnadeError {
  return new ColonnadeError('bad_request', reason, { field: 'parameters' });
}

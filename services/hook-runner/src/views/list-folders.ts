import path from 'node:path';
import { ColonnadeError, type HookFolder } from '@colonnade/contracts';
import type { HookRunnerConfig } from '../config.ts';
import { HOOK_EVENT_NAMES, HOOK_EVENTS, type HookEventName } from '../run/hook-events.ts';
import { listHooks } from '../run/list-hooks.ts';
import { findMisplacedHooks } from '../run/misplaced-hooks.ts';
import { checkUnsetVariables } from './unset-variables.ts';

type Config = Pick<HookRunnerConfig, 'hooksDir' | 'stateDir' | 'ignoredSuffixes' | 'allowedEnv'>;

/** @throws ColonnadeError `bad_request` */
export function parseHookEventName(name: string): HookEventName {
  const event = HOOK_EVENT_NAMES.find((candidate) => candidate === name);
  if (event !== undefined) return event;
  throw new ColonnadeError('bad_request', `unknown hook event: ${name}`, { field: 'event' });
}

/** Lists each event's hooks in run order, along with the folder entries that are ignored. */
export async function listHookFolders(config: Config, event: string | undefined): Promise<HookFolder[]> {
  const names = event === undefined ? HOOK_EVENT_NAMES : [parseHookEventName(event)];
  const misplaced = await findMisplacedHooks(config.hooksDir, config);
  const folders = await Promise.all(names.map((name) => viewFolder(config, name)));
  for (const { file, meant } of misplaced)
    folders
      .find((folder) => folder.event === meant)
      ?.ignored.push({ name: `../${file}`, why: 'its folder is not named after an event' });
  return folders;
}

async function viewFolder(
  { hooksDir, stateDir, ignoredSuffixes, allowedEnv }: Config,
  event: HookEventName,
): Promise<HookFolder> {
  const { when, veto, parameters, timeouts } = HOOK_EVENTS[event];
  const eventInfo = {
    event,
    when,
    veto,
    parameters: Object.entries(parameters).map(([name, meaning]) => ({ name, meaning })),
  };
  try {
    const { hooks, ignored } = await listHooks(path.join(hooksDir, event), { ignoredSuffixes, stateDir });
    const providedVariables = [...Object.keys(parameters), ...allowedEnv];
    const views = hooks.map(async ({ name, file, declared, fault, unsafe }) => ({
      name,
      warn_ms: Math.ceil(declared.warnMs ?? timeouts.warnMs),
      kill_ms: Math.ceil(declared.killMs ?? timeouts.killMs),
      ...(declared.events !== undefined ? { events: [...declared.events] } : {}),
      faults: [
        ...declared.faults,
        ...(unsafe === undefined ? [] : [unsafe]),
        ...(await checkUnsetVariables(file, providedVariables)),
      ],
      ...(fault === undefined ? {} : { fault }),
    }));
    return { ...eventInfo, hooks: await Promise.all(views), ignored: [...ignored] };
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    return { ...eventInfo, hooks: [], ignored: [], fault: error.message };
  }
}

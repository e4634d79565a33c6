import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import path from 'node:path';
import type { ServiceVitals } from '@colonnade/contracts';
import { createVitalsReader } from '@colonnade/service-kit/vitals';
import type { HookRunnerConfig } from './config.ts';
import { HOOK_EVENT_NAMES, HOOK_EVENTS } from './run/hook-events.ts';
import { listHooks, NOT_EXECUTABLE_FAULT } from './run/list-hooks.ts';
import { findMisplacedHooks } from './run/misplaced-hooks.ts';
import { findAccidentallySkippedHooks } from './run/skipped-hooks.ts';

export type ReadVitals = (role: 'leader' | 'standby', canLead: boolean) => Promise<ServiceVitals>;

const MAX_SKIPPED = 20;
const VETO_EVENTS = new Set<string>(HOOK_EVENT_NAMES.filter((event) => HOOK_EVENTS[event].veto));

type Config = Pick<HookRunnerConfig, 'stateDir' | 'hooksDir' | 'ignoredSuffixes'>;

/** Creates a function that collects the runner's vitals for `colonnade health`. */
export function createRunnerVitalsReader(config: Config, vetoHook = { isLost: false }): ReadVitals {
  const readHostVitals = createVitalsReader({ folders: [config.stateDir] });
  const inspectHooks = createHooksInspector(config);
  return async (role, can_lead) => {
    const [hostVitals, hooks] = await Promise.all([readHostVitals(), inspectHooks()]);
    return {
      ...hostVitals,
      hook_runner: { role, can_lead, ...hooks, ...(vetoHook.isLost && { lacks_veto_hook: true }) },
    };
  };
}

type HookVitals = { hooks_digest: string; skipped_hooks: string[]; skipped_vetoes: string[] };

/**
 * Creates a function that hashes the names and contents of the enabled hooks, so that hosts can be compared, and lists
 * the hooks that are skipped.
 */
function createHooksInspector({ hooksDir, stateDir, ignoredSuffixes }: Config): () => Promise<HookVitals> {
  // A hook can be a large binary, so reread it only when it changes.
  const cache = new Map<string, { version: string; digest: Promise<string> }>();
  const readDigest = async (file: string): Promise<string> => {
    const { ino, size, ctimeMs } = await stat(file);
    const version = `${ino} ${size} ${ctimeMs}`;
    const last = cache.get(file);
    const entry = last?.version === version ? last : { version, digest: digestFile(file) };
    cache.set(file, entry);
    return await entry.digest;
  };
  const inspect = async (event: string) => {
    const folder = path.join(hooksDir, event);
    const { hooks, ignored } = await listHooks(folder, { ignoredSuffixes, stateDir });
    const enabled = await Promise.all(
      hooks.map(async ({ name, file }) => [event, name, await readDigest(file).catch(() => '')]),
    );
    const skipped = [
      ...hooks.filter(({ fault }) => fault === NOT_EXECUTABLE_FAULT).map(({ name }) => name),
      ...(await findAccidentallySkippedHooks(folder, ignored)),
    ];
    return { enabled, skipped: skipped.map((name) => ({ file: `${event}/${name}`, meant: event })) };
  };
  return async () => {
    const inspections = await Promise.all(
      HOOK_EVENT_NAMES.map((event) => inspect(event).catch(() => ({ enabled: [[event]], skipped: [] }))),
    );
    const misplaced = await findMisplacedHooks(hooksDir, { ignoredSuffixes, stateDir });
    const skipped = [...inspections.flatMap((inspection) => inspection.skipped), ...misplaced]
      // Harmless files must not crowd out a lost veto.
      .sort((a, b) => Number(VETO_EVENTS.has(b.meant)) - Number(VETO_EVENTS.has(a.meant)))
      .slice(0, MAX_SKIPPED);
    const manifest = JSON.stringify(inspections.flatMap(({ enabled }) => enabled));
    return {
      hooks_digest: createHash('sha256').update(manifest).digest('hex'),
      skipped_hooks: skipped.map(({ file }) => file),
      skipped_vetoes: skipped.filter(({ meant }) => VETO_EVENTS.has(meant)).map(({ file }) => file),
    };
  };
}

async function digestFile(file: string): Promise<string> {
  const digest = createHash('sha256');
  for await (const chunk of createReadStream(file)) digest.update(chunk);
  return digest.digest('hex');
}

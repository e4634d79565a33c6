// Tells pillar-api whether a node-ready hook is installed. Mergers read that from the store.
import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import { estateRecordGenerationVerdicts, startCall } from '@colonnade/contracts';
import { coalesceCalls } from '@colonnade/service-kit/scheduling';
import type { HookRunnerConfig } from '../config.ts';
import { isKnownHook, recordKnownHooks } from '../run/known-hooks.ts';
import { type Hook, isPossiblyProgram, listHooks } from '../run/list-hooks.ts';

export const VETO_HOOK_EVENT = 'policy-generation-node-ready';

/**
 * Exists in the state folder from when the hook is first seen until its removal has been reported. It is empty until a
 * generation has been started for the hook, because the process that first sees it may not be the one that leads.
 */
const MARKER_FILE = 'had-node-ready-hook';
/** By then, the leader has reported a removal that was meant for all runners. */
const STANDBY_MEMORY_MS = 600_000;
const BUDGET_MS = 2000;
/** An unchanged report is repeated, because the store may have been restored or replaced. */
const REPEAT_MS = 60_000;
const RETRY_MS = 2000;

export type VetoHookWatch = ReturnType<typeof createVetoHookWatch>;

/** Tells a hook that was removed from one that this runner never had, or lost along with its folder. */
export function createVetoHookWatch({
  hooksDir,
  stateDir,
  ignoredSuffixes,
}: Pick<HookRunnerConfig, 'hooksDir' | 'stateDir' | 'ignoredSuffixes'>) {
  const folder = path.join(hooksDir, VETO_HOOK_EVENT);
  const marker = path.join(stateDir, MARKER_FILE);
  let seenAtMs = performance.now();
  const hasHooks = async () => {
    const { hooks } = await listHooks(folder, { ignoredSuffixes, stateDir });
    // A file that can't run proves nothing. A broken link, for example, may lead to data.
    const needsRecord = async ({ name, file, fault }: Hook) =>
      fault === undefined ? !(await isPossiblyProgram(file)) : isKnownHook(stateDir, name);
    const unmarked = await Promise.all(
      hooks.map(async (hook) => ((await needsRecord(hook)) ? hook.name : [])),
    );
    // A lost folder may come back without its execute bits.
    if (existsSync(folder)) await recordKnownHooks(stateDir, unmarked.flat()).catch(() => {});
    return hooks.length > 0;
  };
  const watch = {
    /** The hook has appeared, and no generation has been started for that yet. */
    isNew: false,
    /** The store expects a hook, but this runner has none. Only the leader knows. */
    isLost: false,
    forget: () => rm(marker, { force: true }),
    recordStarted: () => writeFile(marker, 'started\n').catch(() => {}),
    /** Returns the value of `has_veto_hook`. */
    async look(): Promise<boolean | null> {
      const isInstalled = await hasHooks().catch(() => true);
      const wasInstalled = existsSync(marker);
      // A full disk must not keep the hook from being reported.
      if (isInstalled && !wasInstalled) await writeFile(marker, '', { flag: 'a' }).catch(() => {});
      watch.isNew = isInstalled && (await readFile(marker, 'utf8').catch(() => undefined)) === '';
      if (isInstalled) {
        seenAtMs = performance.now();
        return true;
      }
      if (!wasInstalled) return null;
      if (existsSync(folder)) return false;
      await watch.forget();
      return null;
    },
    async lookAsStandby(): Promise<void> {
      watch.isLost = false;
      if ((await watch.look()) === false && performance.now() - seenAtMs > STANDBY_MEMORY_MS)
        await watch.forget();
    },
  };
  return watch;
}

type Deps = {
  bus: Pick<Bus, 'request'>;
  watch: VetoHookWatch;
  /** Must start a generation of all minions, so that each gets policies that can be served, or stops having them. */
  onChanged(cause: string): void;
};

/**
 * Creates a function that looks for the hook, and reports if necessary.
 * @throws ColonnadeError from that function, if a hook is installed and the report failed
 */
export function createVetoHookReporter({ bus, watch, onChanged }: Deps): () => Promise<void> {
  let confirmed: boolean | undefined;
  let last: { found: boolean | null; repeatAtMs: number } | undefined;
  return coalesceCalls(async () => {
    const found = await watch.look();
    if (last?.found === found && performance.now() < last.repeatAtMs) return;
    last = { found, repeatAtMs: performance.now() + RETRY_MS };
    const report = { generation: '', verdicts: [], has_veto_hook: found };
    const reply = await bus
      .request(estateRecordGenerationVerdicts, report, startCall(BUDGET_MS))
      .catch((error) => (found ? Promise.reject(error) : undefined));
    const isStored = reply?.has_veto_hook;
    if (isStored === undefined) return;
    // If an earlier reply was lost, the store already agrees.
    if (reply?.had_veto_hook !== isStored || confirmed === !isStored || watch.isNew)
      onChanged(isStored ? 'the first node-ready hook' : 'removal of the last node-ready hook');
    confirmed = isStored;
    if (watch.isNew) await watch.recordStarted();
    watch.isLost = isStored && !found;
    if (found === false) await watch.forget();
    if (!watch.isLost) last = { found, repeatAtMs: performance.now() + REPEAT_MS };
  });
}

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import path from 'node:path';
import type { OwnVitals } from '@colonnade/contracts';
import { createVitalsReader } from '@colonnade/service-kit/vitals';
import type { HookRunnerConfig } from './config.ts';
import { HOOK_EVENT_NAMES } from './run/hook-events.ts';
import { listHooks } from './run/list-hooks.ts';

export type ReadVitals = (role: 'leader' | 'standby', canLead: boolean) => Promise<OwnVitals>;

type Config = Pick<HookRunnerConfig, 'stateDir' | 'hooksDir' | 'ignoredSuffixes'>;

/** Creates a function that collects the runner's vitals for `colonnade health`. */
export function createRunnerVitals(config: Config): ReadVitals {
  const readOfHost = createVitalsReader({ folders: [config.stateDir] });
  const digestHooks = createHooksDigest(config);
  return async (role, can_lead) => {
    const [ofHost, hooks_digest] = await Promise.all([readOfHost(), digestHooks()]);
    return { ...ofHost, hook_runner: { role, can_lead, hooks_digest } };
  };
}

/** Creates a function that hashes the names and contents of the enabled hooks, so that hosts can be compared. */
function createHooksDigest({ hooksDir, ignoredSuffixes }: Config): () => Promise<string> {
  // A hook can be a large binary, so reread it only when it changes.
  const known = new Map<string, { version: string; digest: Promise<string> }>();
  const digestOf = async (file: string): Promise<string> => {
    const { ino, size, ctimeMs } = await stat(file);
    const version = `${ino} ${size} ${ctimeMs}`;
    const last = known.get(file);
    const entry = last?.version === version ? last : { version, digest: digestFile(file) };
    known.set(file, entry);
    return await entry.digest;
  };
  const describe = async (event: string) => {
    const { hooks } = await listHooks(path.join(hooksDir, event), ignoredSuffixes);
    return await Promise.all(
      hooks.map(async ({ name, file }) => [event, name, await digestOf(file).catch(() => '')]),
    );
  };
  return async () => {
    const all = await Promise.all(HOOK_EVENT_NAMES.map((event) => describe(event).catch(() => [[event]])));
    return createHash('sha256').update(JSON.stringify(all.flat())).digest('hex');
  };
}

async function digestFile(file: string): Promise<string> {
  const digest = createHash('sha256');
  for await (const chunk of createReadStream(file)) digest.update(chunk);
  return digest.digest('hex');
}

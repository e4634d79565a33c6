// A running crypto-kms holds its root key in memory, so a broken protector would go unnoticed until the next start.
import { hostname } from 'node:os';
import { ColonnadeError, clipText, type Vitals } from '@colonnade/contracts';
import {
  decodeBase64,
  describeKeyCommandFailure,
  type KmsStateStore,
  type RootKey,
  redactStderrTail,
} from '@colonnade/keyring';
import { z } from 'zod';
import type { KmsConfig } from '../config.ts';
import type { Telemetry } from '../telemetry.ts';
import type { ConfiguredRootKeys } from './configured-keys.ts';
import { findKeyCommandWarning, tryKeyCommand } from './key-command.ts';

type Report = NonNullable<Vitals['root_key']>;
type Result = Omit<Report, 'at_ms'>;
type KeyCommand = { name: string; command: string; root: RootKey };

export type RootKeyCommandCheck = {
  getLastReport(): Report;
  /** @throws ColonnadeError if the shared state is unavailable */
  run(signal: AbortSignal): Promise<void>;
};

/** While this entry exists, no replica runs a check. */
const PAUSE_FILE = 'root-key-check.json';
const zPause = z.object({ cause: z.string() });

/** EX_TEMPFAIL. A command exits with this code to say that trying again cannot lock anything. */
const RETRY_EXIT_CODE = 75;
const MAX_CAUSE_CHARS = 600;
const OK: Result = { state: 'ok', cause: '' };

/**
 * Prepares the regular check of the root key commands. An HSM counts the wrong PINs of all hosts together, so a failure
 * that is not known to be harmless pauses the checks of every replica. Calling this resumes them, because the commands
 * have just worked at startup.
 * @returns undefined if there is nothing to check
 */
export async function openRootKeyCommandCheck(
  config: KmsConfig,
  { root, oldRoot, warning }: ConfiguredRootKeys,
  state: KmsStateStore,
  telemetry: Pick<Telemetry, 'rootKeyAtRisk'>,
): Promise<RootKeyCommandCheck | undefined> {
  const commands = [
    { name: "the root key's unwrap command", command: config.rootKeyCommand?.reveal(), root },
    { name: "the old root key's unwrap command", command: config.oldRootKeyCommand?.reveal(), root: oldRoot },
  ].filter(
    (candidate): candidate is KeyCommand => candidate.command !== undefined && candidate.root !== undefined,
  );
  if (commands.length === 0 || config.rootKeyCheckS === 0) return undefined;
  if (await state.has(PAUSE_FILE)) await state.remove(PAUSE_FILE);
  let lastReport: Report = { ...OK, at_ms: Date.now() };
  let isPauseUnsaved = false;

  function report(result: Result): void {
    if (result.state !== 'ok') telemetry.rootKeyAtRisk(result.cause);
    lastReport = { ...result, cause: clipText(result.cause, MAX_CAUSE_CHARS), at_ms: Date.now() };
  }

  async function run(signal: AbortSignal): Promise<void> {
    if (!isPauseUnsaved) {
      await state.refresh();
      const pause = await state.read(PAUSE_FILE, zPause);
      if (pause !== undefined) return report({ state: 'paused', cause: pause.cause });
      report(await checkAll(commands, signal));
      isPauseUnsaved = lastReport.state === 'paused';
    }
    const cause = `on ${config.hostName ?? hostname()}, ${lastReport.cause}`;
    if (isPauseUnsaved) await state.create(PAUSE_FILE, zPause, { cause });
    isPauseUnsaved = false;
  }

  if (warning !== undefined) report({ state: 'warning', cause: warning });
  return { getLastReport: () => lastReport, run };
}

/** Stops at the first failure, because the next command probably uses the same PIN. */
async function checkAll(commands: readonly KeyCommand[], signal: AbortSignal): Promise<Result> {
  let worst = OK;
  for (const command of commands) {
    const result = await check(command, signal).catch((error: unknown): Result => {
      if (signal.aborted || !(error instanceof ColonnadeError)) throw error;
      return { state: 'paused', cause: error.message };
    });
    if (result.state === 'warning') worst = result;
    else if (result.state !== 'ok') return result;
  }
  return worst;
}

async function check({ name, command, root }: KeyCommand, signal: AbortSignal): Promise<Result> {
  const env = { RETRY_EXIT_CODE: String(RETRY_EXIT_CODE) };
  const { exitStatus, stdout, stderr } = await tryKeyCommand(command, name, { env, signal });
  if (exitStatus !== 0) {
    const cause = `${name} ${describeKeyCommandFailure(exitStatus, stderr)}`;
    return { state: exitStatus === RETRY_EXIT_CODE ? 'failed' : 'paused', cause };
  }
  // A pipeline such as `hsm-tool | base64` exits with 0 even after a wrong PIN, so this isn't safe to repeat either.
  if (!decodeBase64(stdout)?.equals(root.key.export())) {
    const message = `${name} no longer prints the key that crypto-kms started with`;
    return { state: 'paused', cause: [message, redactStderrTail(stderr)].filter(Boolean).join(': ') };
  }
  const warning = findKeyCommandWarning(stderr);
  return warning === undefined ? OK : { state: 'warning', cause: warning };
}

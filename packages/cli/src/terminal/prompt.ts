import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { pauseProgress } from '@colonnade/service-kit/progress';
import type { OptionSpec } from '../command.ts';
import { EXIT, usageError, usageErrorWithoutHelp } from '../errors.ts';
import { escapeLine, toAsciiIfPosixLocale } from './escape.ts';

/** The user pressed Ctrl-C. This is not reported as an error. */
export class Interrupted extends Error {
  override readonly name = 'Interrupted';
}

/** How long work may continue after Ctrl-C. */
const GRACE_MS = 2000;

/**
 * Aborts the signal on Ctrl-C or SIGTERM. The process exits on a second signal, or if work outlasts the grace period.
 */
export function watchInterrupts(): AbortSignal {
  const controller = new AbortController();
  const stop = () => {
    if (controller.signal.aborted) process.exit(EXIT.interrupted);
    controller.abort(new Interrupted());
    setTimeout(() => process.exit(EXIT.interrupted), GRACE_MS).unref();
  };
  process.on('SIGINT', stop);
  process.on('SIGTERM', stop);
  return controller.signal;
}

export const YES_OPTION = {
  yes: { short: 'y', help: 'do not ask for confirmation; required without a terminal' },
} satisfies Record<string, OptionSpec>;

/** Lets scripts pass --yes to a command that never asks, as they do to similar ones. */
export const IGNORED_YES_OPTION = {
  yes: { short: 'y', help: 'has no effect, because this command does not ask' },
} satisfies Record<string, OptionSpec>;

/**
 * Asks for confirmation before an irreversible action.
 * @throws ColonnadeError `misconfigured` if there is no terminal or the user declines
 */
export async function confirm(action: string, yes: boolean): Promise<void> {
  if (yes) return;
  if (!canAsk()) throw usageError(`${action}: add --yes, since there is no terminal to confirm on`);
  await requireYes(action);
}

/** Like `confirm`, for an effect that is described in full sentences. */
export async function confirmEffect(effect: string, yes: boolean): Promise<void> {
  if (yes) return;
  if (!canAsk()) throw usageError(`${effect}. To continue without a terminal, add --yes`);
  await requireYes(`${effect}. Continue`);
}

async function requireYes(question: string): Promise<void> {
  const answer = await ask(`${escapeLine(question)}? Type "yes": `);
  if (answer.trim() !== 'yes') throw usageErrorWithoutHelp('not confirmed; nothing was done');
}

/** Asks until the answer is yes or no. @throws Interrupted */
export async function askYesOrNo(question: string): Promise<boolean> {
  const answer = (await ask(`${escapeLine(question)}? (yes/no): `)).trim();
  return /^(?:y|yes|n|no)$/iu.test(answer) ? /^y/iu.test(answer) : await askYesOrNo(question);
}

/** Whether the user can be prompted: standard input and standard error are both terminals, and input is still open. */
export function canAsk(): boolean {
  return process.stdin.isTTY === true && process.stderr.isTTY === true && !process.stdin.readableEnded;
}

/**
 * Prompts on standard error, so that standard output contains only the result.
 * @throws Interrupted
 */
export async function ask(question: string): Promise<string> {
  using reader = openReader(process.stderr);
  return await reader.ask(toAsciiIfPosixLocale(process.stderr, question));
}

/**
 * Prompts without echoing the input.
 * @throws Interrupted
 */
export async function askHidden(question: string): Promise<string> {
  using reader = openReader(undefined);
  return await reader.ask(question);
}

/**
 * Like askHidden, but asks twice.
 * @throws ColonnadeError `misconfigured` if the entries differ
 */
export async function askHiddenTwice(label: string): Promise<string> {
  // Use one reader for both prompts, or the terminal would echo anything typed in between.
  using reader = openReader(undefined);
  const first = await reader.ask(`${label}: `);
  if ((await reader.ask(`${label}, again: `)) !== first)
    throw usageErrorWithoutHelp('the two entries do not match: try again');
  return first;
}

/** @param echoStream the stream to echo input to, or undefined to hide it */
function openReader(echoStream: NodeJS.WritableStream | undefined) {
  const pause = pauseProgress();
  const nullStream = new Writable({ write: (_chunk, _encoding, done) => done() });
  // Creating the interface turns off the terminal's own echo, so it must happen before the prompt is shown.
  const reader = createInterface({
    input: process.stdin,
    output: echoStream ?? nullStream,
    terminal: true,
    historySize: 0,
  });
  return {
    async ask(question: string): Promise<string> {
      const { promise, resolve, reject } = Promise.withResolvers<string>();
      reader.once('SIGINT', () => reject(new Interrupted()));
      reader.once('close', () => reject(usageErrorWithoutHelp('nothing was entered')));
      if (echoStream === undefined) process.stderr.write(question);
      reader.question(echoStream === undefined ? '' : question, resolve);
      const answer = await promise;
      if (echoStream === undefined) process.stderr.write('\n');
      return answer;
    },
    [Symbol.dispose]() {
      reader.close();
      pause[Symbol.dispose]();
    },
  };
}

import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import type { OptionSpec } from '../command.ts';
import { EXIT, refusal, usageError } from '../errors.ts';
import { escapeLine, forLocale } from './escape.ts';

/** Ctrl-C: not an error, and nothing more is said. */
export class Interrupted extends Error {
  override readonly name = 'Interrupted';
}

/** How long work may go on after Ctrl-C, in milliseconds. */
const GRACE_MS = 2000;

/** Ctrl-C and SIGTERM abort the signal; a second one, or work that goes on, ends the process at once. */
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
  yes: { short: 'y', help: 'do not ask; needed where there is no terminal' },
} satisfies Record<string, OptionSpec>;

/** Asks before what cannot be taken back. @throws ColonnadeError `misconfigured` when nobody can be asked, or says no */
export async function confirm(what: string, yes: boolean): Promise<void> {
  if (yes) return;
  if (!canAsk()) throw usageError(`${what}: add --yes, since there is no terminal to ask on`);
  const answer = await ask(`${escapeLine(what)}? Type "yes": `);
  if (answer.trim() !== 'yes') throw refusal('not confirmed; nothing was done');
}

/** Asks until the answer is yes or no. @throws Interrupted */
export async function askYesOrNo(question: string): Promise<boolean> {
  const answer = (await ask(`${escapeLine(question)}? (yes/no): `)).trim();
  return /^(?:y|yes|n|no)$/iu.test(answer) ? /^y/iu.test(answer) : await askYesOrNo(question);
}

/** True when a person can be asked: both ends of the question are a terminal, and the input has not ended. */
export function canAsk(): boolean {
  return process.stdin.isTTY === true && process.stderr.isTTY === true && !process.stdin.readableEnded;
}

/** Asks on standard error, so that standard output stays the command's own. @throws Interrupted */
export async function ask(question: string): Promise<string> {
  using reader = openReader(process.stderr);
  return await reader.ask(forLocale(process.stderr, question));
}

/** Asks for what nobody should see: nothing that is typed is shown. @throws Interrupted */
export async function askHidden(question: string): Promise<string> {
  using reader = openReader(undefined);
  return await reader.ask(question);
}

/** As askHidden, twice. @throws ColonnadeError `misconfigured` when the two differ */
export async function askHiddenTwice(what: string): Promise<string> {
  // One reader for both: between two of them the terminal would show what is typed.
  using reader = openReader(undefined);
  const first = await reader.ask(`${what}: `);
  if ((await reader.ask(`${what}, again: `)) !== first)
    throw refusal('the two entries do not match: try again');
  return first;
}

/** @param shown where what is typed is shown; undefined: nowhere */
function openReader(shown: NodeJS.WritableStream | undefined) {
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  // From here on the terminal shows nothing by itself, so the question comes after this.
  const reader = createInterface({
    input: process.stdin,
    output: shown ?? nowhere,
    terminal: true,
    historySize: 0,
  });
  return {
    async ask(question: string): Promise<string> {
      const { promise, resolve, reject } = Promise.withResolvers<string>();
      reader.once('SIGINT', () => reject(new Interrupted()));
      reader.once('close', () => reject(refusal('nothing was entered')));
      if (shown === undefined) process.stderr.write(question);
      reader.question(shown === undefined ? '' : question, resolve);
      const answer = await promise;
      if (shown === undefined) process.stderr.write('\n');
      return answer;
    },
    [Symbol.dispose]: () => reader.close(),
  };
}

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { shellQuote } from '@colonnade/contracts/shell-quote';

export type Janitor = AsyncDisposable & {
  /** Adds a command. The commands run in reverse order, and their errors are ignored. */
  defer(...command: readonly string[]): void;
};

/**
 * Starts a shell that undoes changes to the machine, such as namespaces and mounts, when it is disposed of. It waits for
 * the end of its input in a session of its own, so it does the same if this process is interrupted or killed.
 */
export function startJanitor(): Janitor {
  const shell = spawn('/bin/sh', ['-c', 'steps=; eval "$(cat)"; eval "$steps"'], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  const exited = once(shell, 'exit');
  // A test that fails before it can dispose of the janitor must still be able to exit.
  shell.unref();
  return {
    defer: (...command) =>
      void shell.stdin.write(`steps=${shellQuote(command.map(shellQuote).join(' '))}";$steps"\n`),
    async [Symbol.asyncDispose]() {
      shell.ref();
      shell.stdin.end();
      await exited;
    },
  };
}

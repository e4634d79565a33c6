// Hands over to the real program on the same terminal, forwarding signals and returning its exit code.
import { spawn } from 'node:child_process';
import os from 'node:os';
import process from 'node:process';
import { onParentExit } from './parent.mjs';

/** @type {NodeJS.Signals[]} */
const forwardedSignals = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'];

const preload = new URL('./end-with-parent.mjs', import.meta.url).href;

/**
 * @param {string} node
 * @param {string} program
 * @param {string[]} args
 * @param {NodeJS.ProcessEnv} env
 * @returns {Promise<number>} the exit code, or 128 + n if the program was killed by signal n
 */
export async function runProgram(node, program, args, env) {
  return await new Promise((resolve, reject) => {
    // node:sqlite and type stripping would print an experimental warning in every process.
    const flags = ['--disable-warning=ExperimentalWarning', `--import=${preload}`];
    const child = spawn(node, [...flags, program, ...args], { stdio: 'inherit', env });
    for (const signal of forwardedSignals) {
      process.on(signal, () => {
        // A terminal sends Ctrl-C to the program directly, so forwarding it would deliver it twice.
        if (signal === 'SIGINT' && process.stdin.isTTY) return;
        child.kill(signal);
      });
    }
    // Watch the parent only if it is npm. A shell may exit and leave us running on purpose.
    if (env.npm_lifecycle_event) onParentExit(() => child.kill('SIGTERM'));
    child.on('error', reject);
    child.on('exit', (code, signal) => {
      resolve(code ?? 128 + (os.constants.signals[/** @type {NodeJS.Signals} */ (signal)] ?? 0));
    });
  });
}

import { ColonnadeError } from '@colonnade/contracts';
import { runProgramSync } from '@colonnade/service-kit/subprocess';
import type { Installation } from '../installation.ts';

/**
 * Has this machine's shell parse the jobs' commands, which would otherwise fail only when nobody is watching.
 * @throws ColonnadeError `misconfigured`
 */
export function checkJobCommandSyntax({ config, print }: Installation): void {
  const commands = { 'backup.send': config.backup?.send, 'notify.command': config.notify?.command };
  for (const [setting, command] of Object.entries(commands)) {
    if (command === undefined) continue;
    const { exitCode, stderr } = runProgramSync('sh', ['-n'], { input: command });
    if (exitCode === null)
      print(`warning: cannot check the syntax of ${setting}, because sh did not run here`);
    else if (exitCode !== 0)
      // bash repeats the command in a second line, and it may contain a webhook's secret.
      throw new ColonnadeError(
        'misconfigured',
        `nothing was changed: ${setting} is not a valid command for sh (${stderr.split('\n')[0]})`,
      );
  }
}

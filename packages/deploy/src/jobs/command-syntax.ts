import { ColonnadeError } from '@colonnade/contracts';
import { runProgramSync } from '@colonnade/service-kit/subprocess';
import { listCommandMistakes } from '../command-mistakes.ts';
import type { Installation } from '../installation.ts';
import { mayUseBackup } from './send-command.ts';

/**
 * Has this machine's shell parse the jobs' commands, which would otherwise fail only when nobody is watching.
 * @throws ColonnadeError `misconfigured`
 */
export function checkJobCommandSyntax(site: Installation): void {
  const [problem] = listProblems(site);
  if (problem !== undefined) throw new ColonnadeError('misconfigured', `nothing was changed: ${problem}`);
}

/** For a restore, which is more urgent than a job. */
export function warnAboutJobCommandSyntax(site: Installation): void {
  for (const problem of listProblems(site))
    site.print(`warning: ${problem}. Fix it in colonnade.yaml after the restore, and apply the change`);
}

function listProblems(site: Installation): string[] {
  const problems = [...listCommandMistakes(site), ...findSyntaxErrors(site)];
  const send = site.config.backup?.send;
  if (send !== undefined && !mayUseBackup(send))
    problems.push(
      'backup.send neither mentions $BACKUP nor runs a script, so it would send nothing. Write a command that copies "$BACKUP", or give the path of your script',
    );
  return problems;
}

/** Prints a warning instead where this machine can't tell. */
function findSyntaxErrors({ config, print }: Installation): string[] {
  const commands = { 'backup.send': config.backup?.send, 'notify.command': config.notify?.command };
  const problems: string[] = [];
  for (const [setting, command] of Object.entries(commands)) {
    if (command === undefined) continue;
    const parseWith = (shell: string) =>
      runProgramSync(shell, ['-n'], { input: command, env: { ...process.env, LC_ALL: 'C' } });
    const { exitCode, stderr } = parseWith('sh');
    if (exitCode === 0) continue;
    if (exitCode === null)
      print(`warning: cannot check the syntax of ${setting}, because sh did not run here`);
    // The image's sh is dash, but a host's may be bash.
    else if (!config.kubernetes && parseWith('bash').exitCode === 0)
      print(`warning: ${setting} works only where sh is bash, so not on Debian or Ubuntu`);
    else problems.push(`${setting} is not a valid command for sh (${removeQuotedCommand(stderr)})`);
  }
  return problems;
}

/** bash quotes the offending word and then the whole line, and either may contain a webhook's secret. */
const removeQuotedCommand = (stderr: string): string => stderr.replace(/\n.*/su, '').replace(/ `.{6,}/u, '');

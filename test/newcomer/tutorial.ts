import { readFile, symlink } from 'node:fs/promises';
import path from 'node:path';
import { findFreePort } from '@colonnade/test-support/free-port';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { type CommandOutput, type CommandRunner, runPageExamples } from '@colonnade/test-support/transcript';
import { startAsUser } from './start-as-user.ts';

/**
 * Follows docs/start/tutorial.md with a real Salt master and minion. Three things differ from the page: Salt comes from
 * the tools cache, it listens on free ports, and the test manages the second terminal.
 * @param cwd an empty folder next to the package
 */
export async function followTutorial(cwd: string, env: NodeJS.ProcessEnv): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const requirements = path.join(import.meta.dirname, '..', 'salt', 'requirements-3008.txt');
  // The page installs Salt with the reader's own Python.
  const python = await ensureVenv('salt-3008', await readRequirements(requirements), '3.15');
  const publishPort = String(await findFreePort());
  const returnPort = String(await findFreePort());
  // Salt's daemons are slow to exit, and the page stops them only if every earlier step has passed.
  const groups: number[] = [];
  resources.defer(async () => {
    for (const group of [...groups, ...(await readSaltGroups(cwd))]) killGroup(group);
  });

  async function adapt(command: string, run: CommandRunner): Promise<CommandOutput> {
    if (command.startsWith('python3 -m venv venv ')) {
      await symlink(path.dirname(path.dirname(python)), path.join(cwd, 'venv'));
      return { code: 0, output: '' };
    }
    if (command.startsWith('npx colonnade start ')) {
      const program = path.join(cwd, 'node_modules', '.bin', 'colonnade');
      const { output } = resources.use(await startAsUser(program, cwd, command.split(' ').slice(3), env));
      return { code: 0, output };
    }
    if (command.startsWith('kill ')) groups.push(...(await readSaltGroups(cwd)));
    return await run(command.replace('14505', publishPort).replace('14506', returnPort));
  }
  await runPageExamples('start/tutorial.md', { cwd, env, adapt });
}

/** Returns the process groups of the running daemons. */
async function readSaltGroups(cwd: string): Promise<number[]> {
  const groups = await Promise.allSettled(
    ['salt-minion.pid', 'salt-master.pid'].map(async (name) => {
      const pid = Number(await readFile(path.join(cwd, 'salt', 'var', 'run', name), 'utf8'));
      // The fields after the name are the state, the parent and the process group.
      return Number((await readFile(`/proc/${pid}/stat`, 'utf8')).split(') ')[1]?.split(' ')[2]);
    }),
  );
  return groups.flatMap((result) =>
    result.status === 'fulfilled' && result.value > 1 ? [result.value] : [],
  );
}

function killGroup(group: number): void {
  try {
    process.kill(-group, 'SIGKILL');
  } catch {
    // The process group has already exited.
  }
}

import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { runProgramSync } from '@colonnade/service-kit/subprocess';
import type { Session } from '../session.ts';
import { quoteShellWord } from '../terminal/next-steps.ts';

/** A change to one technique. `folder` is its path inside the repository; `source` holds its new files. */
type TechniqueEdit = {
  action: 'create' | 'modify' | 'delete';
  repository: string;
  folder: string;
  source?: string;
  reason: string | undefined;
};

const DISABLED_SUFFIX = /(?:\.(?:ex|example|disabled?|rpmsave|rpmnew)|~)$/u;

const COMMIT_HOOK_SCRIPT = `#!/bin/sh
# Commits one technique, and nothing else. Arguments: REPOSITORY TECHNIQUE
set -eu
cd "$1"
files=\${COLONNADE_TECHNIQUE_PATH:-"techniques/*/$2/*"}
[ -n "$(git status --porcelain -- "$files")" ] || exit 0
git add --all -- "$files"
git commit --quiet --message "Change the technique $2" -- "$files"
`;
const RELOAD_HOOK_SCRIPT = `#!/bin/sh
# Loads the committed techniques into Colonnade. Arguments: REPOSITORY TECHNIQUE
exec colonnade technique reload --repository "$1" --yes
`;
const DEFAULT_HOOKS = Object.entries({ commit: COMMIT_HOOK_SCRIPT, reload: RELOAD_HOOK_SCRIPT });

/**
 * Creates the hook folders and the default commit and reload hooks, without overwriting existing files.
 * @returns the files that were created
 */
export function installTechniqueEditHooks(repository: string): string[] {
  for (const phase of ['pre', 'post']) mkdirSync(getHooksFolder(repository, phase), { recursive: true });
  return ['write', 'delete'].flatMap((action) =>
    DEFAULT_HOOKS.flatMap(([name, text]) => {
      const file = getDefaultHookFile(repository, action, name);
      if (existsSync(file)) return [];
      writeFileSync(file, text, { mode: 0o755 });
      return [file];
    }),
  );
}

/** Whether the unedited default hooks will commit and load a write. Other hooks may not need a server at all. */
export function hasDefaultWriteHooks(repository: string): boolean {
  return DEFAULT_HOOKS.every(([name, text]) => {
    const file = getDefaultHookFile(repository, 'write', name);
    return isExecutable(file) && readFileSync(file, 'utf8') === text;
  });
}

export function formatReloadCommand(repository: string): string {
  return `colonnade technique reload --repository ${quoteShellWord(repository)}`;
}

/** Runs the pre-hooks, the change, then the post-hooks. @throws ColonnadeError `unprocessable` for the first hook that fails */
export function editTechniqueWithHooks(session: Session, edit: TechniqueEdit, change: () => void): void {
  runHooks(session, 'pre', edit, 'nothing was changed');
  change();
  const nextStep = `The repository may differ from the loaded techniques. Once the change is committed, run "${formatReloadCommand(edit.repository)}", and add --propose and --reason if a protection holds it`;
  runHooks(session, 'post', edit, `${edit.folder} was changed, and later hooks did not run. ${nextStep}`);
}

function runHooks(
  { out, env, selection }: Session,
  phase: string,
  edit: TechniqueEdit,
  failureNote: string,
): void {
  const folder = getHooksFolder(edit.repository, phase);
  const actions = edit.action === 'delete' ? ['delete'] : ['write', edit.action];
  const variables = {
    ...env,
    // A hook that calls colonnade must reach the same installation.
    COLONNADE_PROFILE: selection.profile ?? env.COLONNADE_PROFILE,
    COLONNADE_URL: selection.url ?? env.COLONNADE_URL,
    COLONNADE_TECHNIQUE_PATH: edit.folder,
    COLONNADE_TECHNIQUE_SOURCE: edit.source,
    COLONNADE_TECHNIQUE_REASON: edit.reason,
  };
  for (const name of existsSync(folder) ? readdirSync(folder).sort() : []) {
    if (
      DISABLED_SUFFIX.test(name) ||
      !actions.some((action) => name.startsWith(`${phase}.${action}_technique.`))
    )
      continue;
    const file = path.join(folder, name);
    if (!isExecutable(file)) {
      out.note(`warning: the hook ${name} is not executable, so it was skipped`);
      continue;
    }
    const args = [edit.repository, path.basename(path.dirname(edit.folder))];
    // Send the hook's output to stderr, because stdout is reserved for the command's result.
    const { exitCode, signal, error } = runProgramSync(file, args, { env: variables, attachTo: 'stderr' });
    if (exitCode === 0) continue;
    const failure = error
      ? 'cannot start: check its shebang line and line endings'
      : `ended with ${signal ?? `exit code ${exitCode}`}`;
    throw new ColonnadeError('unprocessable', `the hook ${name} ${failure}; ${failureNote}`);
  }
}

function isExecutable(file: string): boolean {
  return ((statSync(file, { throwIfNoEntry: false })?.mode ?? 0) & 0o111) !== 0;
}

function getDefaultHookFile(repository: string, action: string, name: string): string {
  return path.join(getHooksFolder(repository, 'post'), `post.${action}_technique.${name}.sh`);
}

function getHooksFolder(repository: string, phase: string): string {
  return path.join(repository, 'ncf', `${phase}-hooks.d`);
}

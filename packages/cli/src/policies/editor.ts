import { existsSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { readTechniqueLibrary, type TechniqueLibraryEntry } from '@colonnade/policies';
import { defineCommand } from '../command.ts';
import { usageError, usageErrorWithoutHelp } from '../errors.ts';
import { REASON_OPTION } from '../reason.ts';
import type { Session } from '../session.ts';
import { ACCEPT_LOSS_OPTION, confirmLoss, describeListChange } from '../terminal/losses.ts';
import { confirm, YES_OPTION } from '../terminal/prompt.ts';
import { getAllFields, showResult } from '../terminal/results.ts';
import {
  editTechniqueWithHooks,
  formatReloadCommand,
  hasDefaultWriteHooks,
  installTechniqueEditHooks,
} from './editor-hooks.ts';
import { initRepository, listFolder, readFolder, readWorkTreeTechniques } from './repository.ts';
import { previewLoad, REPOSITORY_OPTION } from './techniques.ts';

const HOOKS_HELP =
  'Hooks are executables in the repository’s ncf/pre-hooks.d and ncf/post-hooks.d, with names like pre.ACTION_technique.NAME. ACTION is create, modify, write (both) or delete. They run in name order, with the repository and the technique’s ID as arguments. COLONNADE_TECHNIQUE_PATH is the technique’s folder in the repository, and COLONNADE_TECHNIQUE_SOURCE is the folder with its new files. COLONNADE_TECHNIQUE_REASON passes --reason on to "technique reload". A failing pre-hook blocks the change. Hooks whose names end in .disabled or .example are skipped.';

/** A commit can't wait for approval. These options exist so that their refusal can name the steps that work. */
const REFUSED_REVIEW_OPTIONS = {
  propose: { help: 'change nothing, and show how to propose the change instead' },
  emergency: { help: 'change nothing, and show how to make the change in an emergency instead' },
} as const;

export const TECHNIQUE_EDITOR_COMMANDS = [
  defineCommand({
    path: 'technique init',
    summary: 'prepare a git repository for techniques, with hooks that commit and reload',
    details: 'Creates the repository unless the folder is already inside one. Existing files are kept.',
    options: REPOSITORY_OPTION,
    examples: [['technique init --repository /srv/policies', 'a new repository']],
    async run(session, { options: { repository = '.' } }) {
      mkdirSync(path.join(repository, 'techniques'), { recursive: true });
      await initRepository(repository);
      const hooks = installTechniqueEditHooks(repository).map((file) => path.basename(file));
      await showResult(session, { repository, new_hooks: hooks }, getAllFields);
    },
  }),
  defineCommand({
    path: 'technique write',
    summary: 'check a technique, copy it into the repository, and run the hooks',
    details: `The folder replaces all files of this version. ${HOOKS_HELP}`,
    args: {
      technique: { help: 'CATEGORY/ID/VERSION' },
      folder: { help: 'folder with technique.yaml, init.sls and, optionally, resource/' },
    },
    options: { ...REPOSITORY_OPTION, ...ACCEPT_LOSS_OPTION, ...REFUSED_REVIEW_OPTIONS, ...REASON_OPTION },
    examples: [['technique write system/motd/1.0 ./motd --repository /srv/policies', 'create or replace it']],
    async run(session, { args, options }) {
      if (!/^\w[\w.-]*(?:\/\w[\w.-]*){2,}$/u.test(args.technique))
        throw usageError(`"${args.technique}" must be CATEGORY/ID/VERSION, such as system/motd/1.0`);
      const repository = path.resolve(options.repository ?? '.');
      const source = path.resolve(args.folder);
      const folder = `techniques/${args.technique}`;
      const { entry, files } = await readValidatedFiles(repository, folder, source);
      if (session.review !== undefined)
        throw usageErrorWithoutHelp(
          `nothing was changed, because --${session.review} does not apply to a repository's files. ${describeManualSteps(repository, folder, session.review)}`,
        );
      if (hasDefaultWriteHooks(repository)) await assertLoadable(session, repository, entry);
      const target = path.join(repository, folder);
      const action = existsSync(target) ? 'modify' : 'create';
      if (action === 'modify') {
        const effect = describeListChange([folder, 'files'], listFolder(target), listFolder(source));
        await confirmLoss(session, effect, options.yes);
      }
      editTechniqueWithHooks(session, { action, repository, folder, source, reason: options.reason }, () => {
        if (source === target) return;
        rmSync(target, { recursive: true, force: true });
        for (const { name, content, mode } of files) {
          mkdirSync(path.dirname(path.join(target, name)), { recursive: true });
          writeFileSync(path.join(target, name), content, { mode });
        }
      });
      await showResult(session, { action, path: folder }, getAllFields);
    },
  }),
  defineCommand({
    path: 'technique delete',
    summary: 'delete a technique from the repository, and run the hooks',
    details: `The technique stays loaded until you delete its pillar. ${HOOKS_HELP}`,
    args: { technique: { help: 'ID/VERSION' } },
    options: { ...REPOSITORY_OPTION, ...YES_OPTION, ...REFUSED_REVIEW_OPTIONS, ...REASON_OPTION },
    examples: [['technique delete motd/1.0 --repository /srv/policies', 'one version']],
    async run(session, { args: { technique }, options }) {
      const repository = path.resolve(options.repository ?? '.');
      const [folder, duplicate] = readTechniqueLibrary(await readWorkTreeTechniques(repository))
        .filter((entry) => entry.id === technique || entry.path === `techniques/${technique}`)
        .map((entry) => entry.path);
      if (folder === undefined)
        throw new ColonnadeError('not_found', `${repository} has no technique ${technique}`);
      if (duplicate !== undefined)
        throw usageError(`${folder} and ${duplicate} both match: specify CATEGORY/ID/VERSION`);
      if (session.review !== undefined)
        throw usageErrorWithoutHelp(
          `nothing was changed, because --${session.review} does not apply to a repository's files. Run "colonnade pillar delete technique/${folder.split('/').slice(-2).join('/')} --base --${session.review} --reason TEXT". Once that is applied, run this command without --${session.review}`,
        );
      await confirm(`delete ${folder}`, options.yes);
      editTechniqueWithHooks(session, { action: 'delete', repository, folder, reason: options.reason }, () =>
        rmSync(path.join(repository, folder), { recursive: true }),
      );
      await showResult(session, { action: 'delete', path: folder }, getAllFields);
    },
  }),
];

function describeManualSteps(repository: string, folder: string, option: string): string {
  return `Copy the files to ${path.join(repository, folder)}, commit them, and run "${formatReloadCommand(repository)} --${option} --reason TEXT". Serve that commit to minions only once it is loaded`;
}

/**
 * Refuses a technique that would be committed but not loaded, because its policies fail while the two differ.
 * @throws ColonnadeError `unprocessable` | `conflict`
 */
async function assertLoadable(
  session: Session,
  repository: string,
  entry: TechniqueLibraryEntry,
): Promise<void> {
  const { problems, protections } = await previewLoad(session.api(), entry);
  if (problems.length > 0)
    throw new ColonnadeError('unprocessable', `${problems.join('; ')}; nothing was changed`);
  if (protections.length > 0)
    throw new ColonnadeError(
      'conflict',
      `nothing was changed, because the protection ${protections.join(' and the protection ')} would hold this technique. ${describeManualSteps(repository, entry.path, 'propose')}`,
    );
}

/**
 * Reads the files in `source` and validates them as if they were already in `folder`.
 * @throws ColonnadeError `unprocessable`, listing the problems
 */
async function readValidatedFiles(repository: string, folder: string, source: string) {
  const currentFiles = await readWorkTreeTechniques(repository);
  const nested = readTechniqueLibrary(currentFiles).find(
    (entry) => entry.path.startsWith(`${folder}/`) || folder.startsWith(`${entry.path}/`),
  );
  if (nested !== undefined)
    throw usageError(`${folder} overlaps the technique ${nested.path}: choose another path`);
  const sourceFiles = [...readFolder(source)];
  const after = new Map([
    ...[...currentFiles].filter(([file]) => !file.startsWith(`${folder}/`)),
    ...sourceFiles.map(([name, content]) => [`${folder}/${name}`, content] as const),
  ]);
  const entry = readTechniqueLibrary(after).find((candidate) => candidate.path === folder);
  const problems = entry?.faults ?? [`${source} has no technique.yaml`];
  if (entry === undefined || problems.length > 0)
    throw new ColonnadeError('unprocessable', `${problems.join('; ')}; nothing was changed`);
  const files = sourceFiles.map(([name, content]) => ({
    name,
    content,
    mode: statSync(path.join(source, name)).mode,
  }));
  return { entry, files };
}

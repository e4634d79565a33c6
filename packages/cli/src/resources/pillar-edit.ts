import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { ProposalCreated } from '@colonnade/api-client';
import { isLookupPillar } from '@colonnade/api-client/lookups';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import { runProgram } from '@colonnade/service-kit/subprocess';
import {
  asOutlineYaml,
  outlineToYaml,
  type ParsedInput,
  parseUserInput,
  type Value,
  ValueError,
  valuesEqualWithKeyOrder,
} from '@colonnade/value';
import {
  checkOutline,
  createMarker,
  getMarkerContent,
  listMarkers,
  mapMarkers,
  stripGeneratedState,
} from '@colonnade/value/outline';
import { createTwoFilesPatch } from 'diff';
import { defineCommand } from '../command.ts';
import { usageErrorWithoutHelp } from '../errors.ts';
import { NOT_SECRET_OPTION } from '../not-secret.ts';
import type { Session } from '../session.ts';
import { escapeText } from '../terminal/escape.ts';
import { assertSecretsReadAsWritten, warnAboutOutlineRespellings } from '../terminal/input.ts';
import { ask, canAsk, YES_OPTION } from '../terminal/prompt.ts';
import { isWholeSecret } from '../terminal/results.ts';
import { addsLikelySecret, hasSecretInComment, mayHaveSecret } from './draft-secrets.ts';
import { formatMarkerPaths, overwritesSecret } from './outline-losses.ts';
import { readPillar, requirePillarOutline, writeOutline } from './outline-write.ts';
import { PILLAR_ARGUMENT, TARGET_OPTIONS } from './target.ts';

const DRAFT_DELETED = 'the file was deleted because it may contain a secret';

export const pillarEditCommand = defineCommand({
  path: 'pillar edit',
  summary: 'edit the value of a pillar in $EDITOR',
  details:
    'Opens the value as YAML in a private temporary file. A secret field appears as !sealed ID and moves with its list item. To add one, write an empty !secret, and the command prompts for its value. If someone else changes the pillar in the meantime, nothing is overwritten: the command shows their change and keeps your edits, unless they may contain a secret.',
  args: PILLAR_ARGUMENT,
  options: { ...TARGET_OPTIONS, ...NOT_SECRET_OPTION, ...YES_OPTION },
  examples: [
    ['pillar edit vhosts --collection shop', 'with $VISUAL or $EDITOR'],
    ['EDITOR="code --wait" colonnade pillar edit motd --base', 'with a graphical editor'],
  ],
  calls: ['PUT /pillars/:pid', 'PUT /pillars/:pid/outline'],
  async run(session, input) {
    const pillar = await readPillar(session, input);
    if (isWholeSecret(pillar)) {
      throw new ColonnadeError(
        'secret_immutable',
        'a secret is never written to a file: use "pillar replace"',
      );
    }
    const before = stripGeneratedState(requirePillarOutline(pillar));
    await using draft = await openDraft(pillar.name, outlineToYaml(before), session.env);
    const edited = await draft.edit(isLookupPillar(pillar));
    if (edited.isEmpty)
      throw new ColonnadeError(
        'value_invalid',
        'the file is empty, so nothing was stored; for no value, write null',
      );
    warnAboutOutlineRespellings(session.out, pillar.name, edited);
    if (valuesEqualWithKeyOrder(before, edited.value)) return session.out.note('nothing was changed');
    await writeOutline(session, pillar, edited.value, input.options).catch(async (error) => {
      if (error instanceof ProposalCreated) throw error;
      const isUnsafe =
        isLookupPillar(pillar) ||
        overwritesSecret(before, edited.value) ||
        addsLikelySecret(pillar.name, before, edited.value) ||
        hasSecretInComment(await draft.readText());
      session.out.note(isUnsafe ? DRAFT_DELETED : `your edits are saved in ${draft.keep()}`);
      if (error instanceof ColonnadeError && error.code === 'precondition_failed') {
        await showConcurrentChange(session, pillar.pid, outlineToYaml(before));
      }
      throw error;
    });
  },
});

async function showConcurrentChange(session: Session, pid: string, before: string): Promise<void> {
  const pillar = await session.api().call('GET /pillars/:pid', { params: { pid } });
  const currentYaml = outlineToYaml(
    isWholeSecret(pillar) ? pillar.value : stripGeneratedState(requirePillarOutline(pillar)),
  );
  const patch = createTwoFilesPatch('when you opened it', 'current version', before, currentYaml);
  process.stderr.write(escapeText(patch));
}

/** A private file in which the user edits a value. Disposing of the draft deletes the file unless `keep` was called. */
type Draft = AsyncDisposable & {
  /**
   * Reopens the editor until the file holds a valid value.
   * @throws ColonnadeError `misconfigured` if the editor fails or the user gives up
   */
  edit(isLookup: boolean): Promise<ParsedInput>;
  readText(): Promise<string>;
  /** @returns the path of the kept file */
  keep(): string;
};

/** @param name the pillar's name */
async function openDraft(name: string, text: string, env: NodeJS.ProcessEnv): Promise<Draft> {
  const dir = await mkdtemp(path.join(tmpdir(), 'colonnade-edit-'));
  const file = path.join(dir, `${name.replaceAll(/[^A-Za-z0-9_-]/gu, '_').slice(0, 64)}.yaml`);
  await writeFile(file, text, { mode: 0o600, flag: 'wx' });
  let shouldKeep = false;
  // The draft may be in any encoding, even one that was refused.
  const readText = async () => (await readFile(file, 'utf8')).replaceAll('\0', '');
  return {
    readText,
    async edit(isLookup) {
      for (;;) {
        await runEditor(file, env);
        const result = await readDraft(file, isLookup);
        if (typeof result !== 'string') return result;
        process.stderr.write(`${result}\n`);
        const reply = canAsk() ? await ask('Edit again? (yes/no) ') : 'no';
        if (reply.trim().toLowerCase().startsWith('y')) continue;
        if (isLookup || mayHaveSecret(name, text, await readText()))
          throw usageErrorWithoutHelp(`the YAML is not a valid value, and ${DRAFT_DELETED}`);
        shouldKeep = true;
        throw usageErrorWithoutHelp(`the YAML is not a valid value; your edits are saved in ${file}`);
      }
    },
    keep() {
      shouldKeep = true;
      return file;
    },
    async [Symbol.asyncDispose]() {
      if (!shouldKeep) await rm(dir, { recursive: true, force: true });
    },
  };
}

async function readDraft(file: string, isLookup: boolean): Promise<ParsedInput | string> {
  try {
    const limits = { maxBytes: LIMITS.httpBodyBytes, maxDepth: LIMITS.valueDepth };
    const parsed = parseUserInput(decodeTextFile(await readFile(file), file), asOutlineYaml, limits);
    // This comes first, because `removeSecrets` would leave the rest of a split secret in the file.
    assertSecretsReadAsWritten(file, parsed, isLookup);
    const problem = await removeSecrets(file, parsed.value);
    if (problem !== undefined) return problem;
    checkOutline(parsed.value, LIMITS.valueDepth);
    return parsed;
  } catch (error) {
    if (error instanceof ValueError || error instanceof ColonnadeError) return error.message;
    throw error;
  }
}

/**
 * Strips the text of every `!secret` immediately, because the draft may be kept on disk.
 * @returns an error message if anything was stripped
 */
async function removeSecrets(file: string, outline: Value): Promise<string | undefined> {
  const filledSecrets = listMarkers(outline).filter(
    ({ tag, marker }) => tag === '!secret' && getMarkerContent(marker) !== null,
  );
  if (filledSecrets.length === 0) return undefined;
  const emptied = mapMarkers(outline, ({ tag, marker }) =>
    tag === '!secret' ? createMarker(tag, null) : marker,
  );
  await writeFile(file, outlineToYaml(emptied));
  return `${formatMarkerPaths(filledSecrets)}: secrets do not belong in this file, so the text was removed. Leave !secret empty to be prompted for a new field or to keep a stored one. To change a stored field, use "colonnade pillar replace --field"`;
}

async function runEditor(file: string, env: NodeJS.ProcessEnv): Promise<void> {
  const editor = env.VISUAL || env.EDITOR || 'vi';
  // Like git, run the editor through the shell, because the variable may include options. The file is a separate
  // argument.
  const args = ['-c', `${editor} "$@"`, editor, file];
  const { exitCode, error } = await runProgram('sh', args, { env, attachTo: 'terminal' });
  if (error !== undefined) throw error;
  if (exitCode !== 0)
    throw usageErrorWithoutHelp(
      `the editor "${editor}" exited with ${exitCode ?? 'a signal'}; nothing was changed`,
    );
}

import { spawn } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { asYaml, readTyped, type Typed, ValueError, valuesIdentical, valueToYaml } from '@colonnade/value';
import { createTwoFilesPatch } from 'diff';
import { conditionOn } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { refusal } from '../errors.ts';
import type { Session } from '../session.ts';
import { pillarFields, show } from '../terminal/answers.ts';
import { escapeText } from '../terminal/escape.ts';
import { pointOut } from '../terminal/input.ts';
import { ask, canAsk } from '../terminal/prompt.ts';
import { PILLAR_ARGUMENT, resolvePid, TARGET_OPTIONS } from './target.ts';

export const pillarEdit = defineCommand({
  path: 'pillar edit',
  summary: 'edit the value of a plain pillar in $EDITOR',
  details:
    'You edit YAML in a private temporary file. If somebody changes the pillar meanwhile, the command overwrites nothing. It shows their change, and keeps your text.',
  args: PILLAR_ARGUMENT,
  options: TARGET_OPTIONS,
  examples: [
    ['pillar edit vhosts --collection shop', 'with $VISUAL or $EDITOR'],
    ['EDITOR="code --wait" colonnade pillar edit motd --root', 'with a graphical editor'],
  ],
  async run(session, given) {
    const api = session.api();
    const params = { pid: await resolvePid(api, given) };
    const { value: before, is_secret, name, etag } = await api.call('GET /pillars/:pid', { params });
    if (is_secret) {
      throw new ColonnadeError(
        'secret_immutable',
        'a secret is never written to a file: use "pillar replace"',
      );
    }
    await using draft = await openDraft(name, valueToYaml(before), session.env);
    const { value, respellings, isEmpty } = await draft.edit();
    if (isEmpty)
      throw new ColonnadeError(
        'value_invalid',
        'the file is empty, so nothing was stored; for no value, write null',
      );
    pointOut(session.out, name, { respellings }, false);
    if (valuesIdentical(before, value)) return session.out.note('nothing was changed');
    const request = { params, body: { value }, headers: conditionOn(etag) };
    const answer = await api.call('PUT /pillars/:pid', request).catch(async (thrown) => {
      const file = draft.keep();
      session.out.note(`your text is kept in ${file}`);
      if (thrown instanceof ColonnadeError && thrown.code === 'precondition_failed') {
        await showTheirs(session, params.pid, valueToYaml(before));
      }
      throw thrown;
    });
    await show(session, answer, pillarFields);
  },
});

async function showTheirs(session: Session, pid: string, before: string): Promise<void> {
  const { value } = await session.api().call('GET /pillars/:pid', { params: { pid } });
  const theirs = valueToYaml(value);
  const patch = createTwoFilesPatch('as you read it', 'as it is now', before, theirs);
  process.stderr.write(escapeText(patch));
}

/** A value in a private file that a person edits. It goes when disposed of, unless it is kept. */
type Draft = AsyncDisposable & {
  /** Opens the editor until the text is a value. @throws ColonnadeError `misconfigured` when the editor fails or the person gives up */
  edit(): Promise<Typed>;
  /** @returns where the text stays */
  keep(): string;
};

/** @param name of the file; characters that do not belong into one are left out */
async function openDraft(name: string, text: string, env: NodeJS.ProcessEnv): Promise<Draft> {
  const dir = await mkdtemp(path.join(tmpdir(), 'colonnade-edit-'));
  const file = path.join(dir, `${name.replaceAll(/[^A-Za-z0-9_-]/gu, '_').slice(0, 64)}.yaml`);
  await writeFile(file, text, { mode: 0o600, flag: 'wx' });
  let kept = false;
  return {
    async edit() {
      for (;;) {
        await runEditor(file, env);
        const fault = await readDraft(file);
        if (typeof fault !== 'string') return fault;
        process.stderr.write(`${fault}\n`);
        const again = canAsk() ? await ask('Edit again? (yes/no) ') : 'no';
        if (again.trim().toLowerCase().startsWith('y')) continue;
        kept = true;
        throw refusal(`the YAML is not a valid value; your text is in ${file}`);
      }
    },
    keep() {
      kept = true;
      return file;
    },
    async [Symbol.asyncDispose]() {
      if (!kept) await rm(dir, { recursive: true, force: true });
    },
  };
}

async function readDraft(file: string): Promise<Typed | string> {
  try {
    const limits = { maxBytes: LIMITS.httpBodyBytes, maxDepth: LIMITS.valueDepth };
    return readTyped(await readFile(file), asYaml, limits);
  } catch (thrown) {
    if (thrown instanceof ValueError) return thrown.message;
    throw thrown;
  }
}

async function runEditor(file: string, env: NodeJS.ProcessEnv): Promise<void> {
  const editor = env.VISUAL || env.EDITOR || 'vi';
  // As git does: the variable may hold options, so the shell reads it; the file is an argument of its own.
  const child = spawn('sh', ['-c', `${editor} "$@"`, editor, file], { stdio: 'inherit', env });
  const code = await new Promise<number | null>((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', resolve);
  });
  if (code !== 0)
    throw refusal(`the editor "${editor}" ended with ${code ?? 'a signal'}; nothing was changed`);
}

import { ProposalCreated } from '@colonnade/api-client';
import { ColonnadeError, type ErrorCode, LIMITS } from '@colonnade/contracts';
import { closest } from '@colonnade/contracts/closest';
import { loadCommands } from './commands.ts';
import { NotFoundWithHint } from './errors.ts';
import { withMasters } from './find-master.ts';
import { tellEmergencies, tellProposed } from './review.ts';
import type { Session } from './session.ts';
import type { Parsed } from './terminal/command-line.ts';
import { confirmationOf } from './terminal/confirmations.ts';
import { kindOf, namesOf } from './terminal/names.ts';
import { nextStepOf } from './terminal/next-steps.ts';

const MISSING: readonly ErrorCode[] = ['not_found', 'unknown_minion', 'unknown_master'];

/**
 * Runs a command, and adds a "did you mean" hint to errors about names that don't exist.
 * @throws whatever the command throws
 */
export async function runCommand(session: Session, parsed: Parsed): Promise<unknown> {
  try {
    const given = await withMasters(session, parsed);
    const confirmation = confirmationOf(parsed.command, given);
    const nextStep = nextStepOf(parsed.command, given, session.chosen);
    return await parsed.command.run({ ...session, confirmation, nextStep }, given);
  } catch (thrown) {
    if (thrown instanceof ProposalCreated) return await tellProposed(session, thrown);
    if (!(thrown instanceof ColonnadeError)) throw thrown;
    const { code, field } = thrown;
    const isOfCollection = code === 'unprocessable' && /collection|parent/u.test(field ?? '');
    const isMissing = MISSING.includes(code) || isOfCollection;
    const hint =
      isMissing && !(thrown instanceof NotFoundWithHint)
        ? await hintFor(session, parsed, isOfCollection ? 'collection' : undefined)
        : undefined;
    if (hint !== undefined) thrown.message += `; ${hint}`;
    throw thrown;
  } finally {
    await tellEmergencies(session);
  }
}

/**
 * Returns undefined if every name exists or there is no close match.
 * @param only the kind of object that is missing, if the error says so
 */
async function hintFor(
  session: Session,
  { command, given }: Parsed,
  only?: string,
): Promise<string | undefined> {
  const commands = await loadCommands();
  const fields = { ...given.options, ...given.args };
  const master = typeof fields.master === 'string' ? fields.master : undefined;
  for (const [field, value] of Object.entries(fields)) {
    const kind = kindOf(command, field);
    if (only !== undefined && kind !== only) continue;
    const words = [value].flat().filter((one) => typeof one === 'string');
    for (const word of words.slice(0, 3)) {
      const find = (start: string) => namesOf(session.api, commands, kind, { start, master });
      const longer = await find(word);
      if (longer.includes(word)) continue;
      const id = kind === 'collection' ? await findCollectionNamed(session, word) : undefined;
      if (id !== undefined) return `the collection named "${word}" has the ID ${id}`;
      const near = closest(word, longer) ?? closest(word, await find(word.slice(0, 1)));
      if (near !== undefined) return `did you mean ${near}?`;
    }
  }
  return undefined;
}

/** Searches one page of collections. Like any hint, it is left out if the request fails. */
async function findCollectionNamed(session: Session, name: string): Promise<string | undefined> {
  const query = { limit: String(LIMITS.pageRows) };
  const page = await session
    .api()
    .call('GET /collections', { query })
    .catch(() => undefined);
  return page?.items.find((one) => one.name === name)?.id;
}

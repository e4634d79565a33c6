import { ProposalCreated, RefusedRequest } from '@colonnade/api-client';
import { ColonnadeError, type ErrorCode, LIMITS } from '@colonnade/contracts';
import { findClosestName } from '@colonnade/contracts/closest';
import { loadCommands } from './commands.ts';
import { NotFoundWithHint } from './errors.ts';
import { fillInMasters } from './find-master.ts';
import { printEmergencyWriteNotices, printProposalCreated } from './review.ts';
import type { Session } from './session.ts';
import { isTeamMember } from './team-member.ts';
import type { ParsedCommandLine } from './terminal/command-line.ts';
import { getNextStepSuggester } from './terminal/next-steps.ts';
import { fetchResourceNames, getArgumentResourceKind } from './terminal/resource-names.ts';
import { getSuccessMessageFormatter } from './terminal/success-messages.ts';

const NOT_FOUND_CODES: readonly ErrorCode[] = ['not_found', 'unknown_minion', 'unknown_master'];

/**
 * Runs a command, and adds a "did you mean" hint to errors about names that don't exist.
 * @throws whatever the command throws
 */
export async function runCommandWithHints(session: Session, parsed: ParsedCommandLine): Promise<unknown> {
  try {
    const input = await fillInMasters(session, parsed);
    const formatConfirmation = getSuccessMessageFormatter(parsed.command, input);
    const suggestNextStep = getNextStepSuggester(parsed.command, input, session.selection);
    return await parsed.command.run({ ...session, formatConfirmation, suggestNextStep }, input);
  } catch (error) {
    if (error instanceof ProposalCreated) return await printProposalCreated(session, error);
    if (!(error instanceof ColonnadeError)) throw error;
    const { code, field } = error;
    const isCollectionError = code === 'unprocessable' && /collection|parent/u.test(field ?? '');
    const isMissing = NOT_FOUND_CODES.includes(code) || isCollectionError;
    // The CLI concluded this from a list. The API answers 403 for a record that the role doesn't cover.
    if (isMissing && session.lists.mayBeFiltered && !(error instanceof RefusedRequest))
      error.message = `as far as your ${(await isTeamMember(session)) ? 'team' : 'scoped role'} can see, ${error.message}`;
    const hint =
      isMissing && !(error instanceof NotFoundWithHint)
        ? await findNameHint(session, parsed, isCollectionError ? 'collection' : undefined)
        : undefined;
    if (hint !== undefined) error.message += `; ${hint}`;
    throw error;
  } finally {
    for (const finalize of session.finalizers.splice(0)) await finalize();
    await printEmergencyWriteNotices(session);
  }
}

/**
 * Returns undefined if every name exists or there is no close match.
 * @param missingKind the kind of object that is missing, if the error says so
 */
async function findNameHint(
  session: Session,
  { command, input }: ParsedCommandLine,
  missingKind?: string,
): Promise<string | undefined> {
  const commands = await loadCommands();
  const fields = { ...input.options, ...input.args };
  const master = typeof fields.master === 'string' ? fields.master : undefined;
  for (const [field, value] of Object.entries(fields)) {
    const kind = getArgumentResourceKind(command, field);
    if (missingKind !== undefined && kind !== missingKind) continue;
    const words = [value].flat().filter((entry) => typeof entry === 'string');
    for (const word of words.slice(0, 3)) {
      const find = (prefix: string) => fetchResourceNames(session.api, commands, kind, { prefix, master });
      const prefixMatches = await find(word);
      if (prefixMatches.includes(word)) continue;
      const id = kind === 'collection' ? await findCollectionNamed(session, word) : undefined;
      if (id !== undefined) return `the collection named "${word}" has the ID ${id}`;
      const suggestion =
        findClosestName(word, prefixMatches) ?? findClosestName(word, await find(word.slice(0, 1)));
      if (suggestion !== undefined) return `did you mean ${suggestion}?`;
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
  return page?.items.find((collection) => collection.name === name)?.id;
}

import type { TypedApiClient } from '@colonnade/api-client';
import { findClosestName } from '@colonnade/contracts/closest';
import type { CommandInput } from './command.ts';
import { usageError, usageErrorWithoutHelp } from './errors.ts';
import type { Session } from './session.ts';
import type { ParsedCommandLine } from './terminal/command-line.ts';
import { fetchResourceNames } from './terminal/resource-names.ts';

export type MinionRef = { master: string; minion_id: string };

/**
 * Fills in each omitted master, if exactly one master has the minion.
 * @throws ColonnadeError `misconfigured`
 */
export async function fillInMasters(
  session: Session,
  { command, input }: ParsedCommandLine,
): Promise<CommandInput> {
  const options = { ...input.options };
  for (const [name, { minionOption }] of Object.entries(command.options)) {
    const id = minionOption === undefined ? undefined : options[minionOption];
    // MASTER/ID already names the master.
    if (typeof id !== 'string' || id.includes('/') || options[name] !== undefined) continue;
    options[name] = await findMaster(session.api(), id, name);
    if (options[name] === undefined) throw await buildUnknownMinionError(session, id, `add --${name}`);
  }
  return { ...input, options };
}

/**
 * Finds the one master that has this minion, or returns undefined if none has.
 * @throws ColonnadeError `misconfigured` if several masters have it
 */
export async function findMaster(
  api: TypedApiClient,
  id: string,
  option = 'master',
): Promise<string | undefined> {
  const masters = await listMastersWithMinion(api, id);
  if (masters.length < 2) return masters[0];
  throw usageError(
    `several masters have ${id}: add ${masters.map((master) => `--${option} ${master}`).join(' or ')}`,
  );
}

/**
 * Reads a --minion option of the form MASTER/ID, or just ID if exactly one master has the minion.
 * @throws ColonnadeError `misconfigured`
 */
export async function resolveMinion(session: Session, text: string): Promise<MinionRef> {
  const [, explicitMaster, id = ''] = /^(?:([^/]*)\/)?(.*)$/u.exec(text) ?? [];
  if (explicitMaster === '' || id === '') throw usageError(`--minion: "${text}" is neither ID nor MASTER/ID`);
  const masters =
    explicitMaster === undefined ? await listMastersWithMinion(session.api(), id) : [explicitMaster];
  const [master, otherMaster] = masters;
  if (master === undefined) throw await buildUnknownMinionError(session, id, `use --minion MASTER/${id}`);
  if (otherMaster === undefined) return { master, minion_id: id };
  throw usageError(
    `several masters have ${id}: use ${masters.map((candidate) => `--minion ${candidate}/${id}`).join(' or ')}`,
  );
}

/** Lists the masters that have a minion with this ID, as far as the caller's role can see. */
export async function listMastersWithMinion(api: TypedApiClient, id: string): Promise<string[]> {
  const minions = await api.readAll('GET /minions', { search: id });
  return minions.filter((minion) => minion.id === id).map(({ master }) => master);
}

async function buildUnknownMinionError({ api }: Session, id: string, advice: string): Promise<Error> {
  const suggestion = findClosestName(
    id,
    await fetchResourceNames(api, [], 'minion', { prefix: id.slice(0, 1) }),
  );
  const hint = suggestion === undefined ? 'if' : `did you mean ${suggestion}? If`;
  return usageErrorWithoutHelp(
    `no master has a minion ${id}; ${hint} it was deleted or your role cannot list it, ${advice}`,
  );
}

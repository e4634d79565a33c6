import { ColonnadeError } from '@colonnade/contracts';
import type { Given } from './command.ts';
import type { Session } from './session.ts';
import { asList, asObject, textOf } from './terminal/answers.ts';
import { closest } from './terminal/closest.ts';
import type { Parsed } from './terminal/command-line.ts';

/** Runs a command. If it names a minion that does not exist, the error also says which one was probably meant. @throws what the command throws */
export async function runCommand(session: Session, { command, given }: Parsed): Promise<unknown> {
  try {
    return await command.run(session, given);
  } catch (thrown) {
    const { master, id } = minionIn(given);
    const isMissing =
      thrown instanceof ColonnadeError && (thrown.code === 'not_found' || thrown.code === 'unknown_minion');
    if (!isMissing || master === undefined || id === undefined) throw thrown;
    const hint = await hintFor(session, master, id);
    if (hint === undefined) throw thrown;
    const { code, message, field, cause } = thrown;
    throw new ColonnadeError(code, `${message}; ${hint}`, {
      ...(field === undefined ? {} : { field }),
      cause,
    });
  }
}

/** The minion that a command is about, as its arguments or its options name it. */
function minionIn({ args, options }: Given): { master: string | undefined; id: string | undefined } {
  const text = (value: unknown) => (typeof value === 'string' ? value : undefined);
  return {
    master: text(args.master) ?? text(options.master),
    id: text(args.minion) ?? text(options.minion) ?? (args.master === undefined ? undefined : text(args.id)),
  };
}

/** Undefined: the minion exists, or nobody can tell. */
async function hintFor(session: Session, master: string, id: string): Promise<string | undefined> {
  const path = `/masters/${encodeURIComponent(master)}/minions`;
  const found = await session.api().send('GET', `${path}/${encodeURIComponent(id)}`);
  if (found.status !== 404) return undefined;
  const { status, value } = await session.api().send('GET', `${path}?limit=500`);
  if (status >= 400) return undefined;
  const near = closest(
    id,
    asList(asObject(value).items).map((one) => textOf(asObject(one).id)),
  );
  return near === undefined
    ? `"colonnade minion list ${master}" shows those there are`
    : `did you mean ${near}?`;
}

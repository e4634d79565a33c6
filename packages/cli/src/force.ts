import type { Api } from '@colonnade/api-client';
import { OPERATIONS } from '@colonnade/contracts';
import { z } from 'zod';
import type { Command } from './command.ts';

/** The operations that check references before they write. */
const CHECKED: ReadonlySet<string> = new Set(
  OPERATIONS.filter(({ query }) => query instanceof z.ZodObject && 'force' in query.shape).map(
    ({ name }) => name,
  ),
);
/** Commands that may call these operations without naming one in `calls`. */
const ALSO_CHECKED: ReadonlySet<string> = new Set([
  ...['edit', 'replace', 'restore', 'seal', 'set', 'undo', 'unseal'].map((verb) => `pillar ${verb}`),
  'scope restore',
]);

/** Gives `--force` to a command that changes pillars. Other commands stay as they are. */
export function withForce(command: Command): Command {
  if (!CHECKED.has(command.calls ?? '') && !ALSO_CHECKED.has(command.path.join(' '))) return command;
  return {
    ...command,
    options: { ...command.options, force: { help: 'write although references break' } },
    run(session, { args, options: { force, ...options } }) {
      const api = () => (force === true ? forcing(session.api()) : session.api());
      return command.run({ ...session, api }, { args, options });
    },
  };
}

function forcing(api: Api): Api {
  const forced = <R extends { query?: unknown } | undefined>(name: string, request: R): R =>
    CHECKED.has(name) ? { ...request, query: { force: 'true' } } : request;
  return {
    ...api,
    call: (name, request) => api.call(name, forced(name, request)),
    callWithJson: (name, request) => api.callWithJson(name, forced(name, request)),
    tryCall: (name, request) => api.tryCall(name, forced(name, request)),
  };
}

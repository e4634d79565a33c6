import { type Api, FORCEABLE } from '@colonnade/api-client';
import { type Command, callsOf } from './command.ts';

/** Adds `--force` to a command that changes pillars, and returns other commands unchanged. */
export function withForce(command: Command): Command {
  if (!callsOf(command).some((name) => FORCEABLE.has(name))) return command;
  return {
    ...command,
    options: { ...command.options, force: { help: 'write even if it breaks references' } },
    run(session, { args, options: { force, ...options } }) {
      const api = () => (force === true ? forcing(session.api()) : session.api());
      return command.run({ ...session, api }, { args, options });
    },
  };
}

function forcing(api: Api): Api {
  const forced = <R extends { query?: unknown } | undefined>(name: string, request: R): R =>
    FORCEABLE.has(name) ? { ...request, query: { ...Object(request?.query), force: 'true' } } : request;
  return {
    ...api,
    call: (name, request) => api.call(name, forced(name, request)),
    callWithJson: (name, request) => api.callWithJson(name, forced(name, request)),
    tryCall: (name, request) => api.tryCall(name, forced(name, request)),
  };
}

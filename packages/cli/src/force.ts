import { FORCEABLE, type TypedApiClient } from '@colonnade/api-client';
import { type Command, listCommandApiOperations } from './command.ts';

/** Adds `--force` to a command that changes pillars, and returns other commands unchanged. */
export function withForceOption(command: Command): Command {
  if (!listCommandApiOperations(command).some((name) => FORCEABLE.has(name))) return command;
  return {
    ...command,
    options: { ...command.options, force: { help: 'write even if it breaks references' } },
    run(session, { args, options: { force, ...options } }) {
      const api = () => (force === true ? createForcingApi(session.api()) : session.api());
      return command.run({ ...session, api }, { args, options });
    },
  };
}

function createForcingApi(api: TypedApiClient): TypedApiClient {
  const addForceQuery = <R extends { query?: unknown } | undefined>(name: string, request: R): R =>
    FORCEABLE.has(name) ? { ...request, query: { ...Object(request?.query), force: 'true' } } : request;
  return {
    ...api,
    call: (name, request) => api.call(name, addForceQuery(name, request)),
    callWithJson: (name, request) => api.callWithJson(name, addForceQuery(name, request)),
    tryCall: (name, request) => api.tryCall(name, addForceQuery(name, request)),
  };
}

import { FORCEABLE, type TypedApiClient } from '@colonnade/api-client';
import { type Command, listCommandApiOperations } from './command.ts';
import type { Session } from './session.ts';

/** Adds `--force` to a command that changes pillars, and returns other commands unchanged. */
export function withForceOption(command: Command): Command {
  const operations = listCommandApiOperations(command).filter((name) => FORCEABLE.has(name));
  // `plan` writes nothing, but shows what `apply` would do.
  const takesFiles = command.path[0] === 'plan' || operations.includes('POST /estate-files/apply');
  if (operations.length === 0 && !takesFiles) return command;
  const help = takesFiles
    ? 'allow minions to lose a secret that they use'
    : 'write even if it breaks references, or minions lose a secret that they use';
  return {
    ...command,
    options: { ...command.options, force: { help } },
    run(session, { args, options: { force, ...options } }) {
      return command.run(force === true ? createForcingSession(session) : session, { args, options });
    },
  };
}

function createForcingSession(session: Session): Session {
  return {
    ...session,
    api: () => createForcingApi(session.api()),
    withReason: (reason) => createForcingSession(session.withReason(reason)),
  };
}

function createForcingApi(api: TypedApiClient): TypedApiClient {
  const addForceQuery = <R extends { query?: unknown } | undefined>(name: string, request: R): R =>
    FORCEABLE.has(name) ? { ...request, query: { ...Object(request?.query), force: 'true' } } : request;
  return {
    ...api,
    call: (name, request) => api.call(name, addForceQuery(name, request)),
    callWithJson: (name, request) => api.callWithJson(name, addForceQuery(name, request)),
    upload: (name, request) => api.upload(name, addForceQuery(name, request)),
    tryCall: (name, request) => api.tryCall(name, addForceQuery(name, request)),
  };
}

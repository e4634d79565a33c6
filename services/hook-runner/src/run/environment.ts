import { ColonnadeError } from '@colonnade/contracts';

/** Defaults for hooks when the runner's own environment does not set these variables. */
const FALLBACKS: Readonly<Record<string, string>> = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  HOME: '/',
  LANG: 'C.UTF-8',
};

/** Linux limits a single variable, including its name, to 128 KiB. */
const MAX_VARIABLE_BYTES = 128 * 1024 - 1;
const NAME = /^[A-Za-z_][A-Za-z0-9_]*$/u;

export function isVariableName(name: string): boolean {
  return NAME.test(name);
}

/**
 * Builds a hook's entire environment: PATH, HOME, LANG and the allowed variables from the runner, followed by the
 * parameters. Nothing else is passed on, because the runner's environment also holds its secrets.
 * @throws ColonnadeError `bad_request` if a parameter cannot be an environment variable
 */
export function buildEnvironment(
  parameters: Readonly<Record<string, string>>,
  runnerEnv: Readonly<Record<string, string | undefined>>,
  allowed: readonly string[],
): Record<string, string> {
  const env: Record<string, string> = {};
  for (const [name, fallback] of Object.entries(FALLBACKS)) env[name] = runnerEnv[name] || fallback;
  for (const name of allowed) {
    const value = runnerEnv[name];
    if (value !== undefined) env[name] = value;
  }
  for (const [name, value] of Object.entries(parameters)) {
    checkParameter(name, value);
    env[name] = value;
  }
  return env;
}

function checkParameter(name: string, value: string): void {
  const badRequestError = (reason: string) =>
    new ColonnadeError('bad_request', reason, { field: name.slice(0, 64) });
  if (!isVariableName(name)) throw badRequestError('a parameter name is not a valid variable name');
  if (value.includes('\0'))
    throw badRequestError(
      `${name} contains a NUL character, which is not allowed in an environment variable`,
    );
  if (Buffer.byteLength(name) + Buffer.byteLength(value) + 1 > MAX_VARIABLE_BYTES) {
    throw badRequestError(`${name} is too long for an environment variable`);
  }
}

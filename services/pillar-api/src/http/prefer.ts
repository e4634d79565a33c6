/** Whether a `Prefer` header (RFC 7240) has a preference and, if one is given, this parameter of it. */
export function hasPreference(prefer: string, name: string, parameter?: string): boolean {
  return prefer.split(',').some((preference) => {
    const [token, ...parameters] = preference.split(';').map((part) => part.trim().toLowerCase());
    return token === name && (parameter === undefined || parameters.includes(parameter));
  });
}

/**
 * Whether a request has `Prefer: details`. For some writes, the CLI of 0.6.0 prints every field of the response, so a new
 * one would add a row to a script's input. This is a header because an older pillar-api refuses an unknown query field.
 */
export function prefersDetails(prefer: string): boolean {
  return hasPreference(prefer, 'details');
}

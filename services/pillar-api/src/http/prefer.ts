/** Whether a `Prefer` header (RFC 7240) has a preference and, if one is given, this parameter of it. */
export function hasPreference(prefer: string, name: string, parameter?: string): boolean {
  return prefer.split(',').some((preference) => {
    const [token, ...parameters] = preference.split(';').map((part) => part.trim().toLowerCase());
    return token === name && (parameter === undefined || parameters.includes(parameter));
  });
}

/** Orders dotted version numbers, so that 1.10 comes after 1.9. */
export const compareVersions = (a: string, b: string): number => a.localeCompare(b, 'en', { numeric: true });

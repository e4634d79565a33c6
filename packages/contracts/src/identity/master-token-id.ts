// A master's record lists only the IDs of its tokens, and backups leave out the notes about them. So that the expiry
// can't be lost, the ID is a UUID of version 8, whose last group is the expiry in seconds.

const ID_WITH_EXPIRY = /^[\da-f]{8}-[\da-f]{4}-8[\da-f]{3}-[\da-f]{4}-([\da-f]{12})$/u;

export function createMasterTokenId(expiresAtS: number): string {
  const random = crypto.randomUUID();
  const expiry = Math.ceil(expiresAtS).toString(16).padStart(12, '0');
  return `${random.slice(0, 14)}8${random.slice(15, 24)}${expiry}`;
}

/** @returns undefined for an enrollment, or a token from 0.6.0 or earlier */
export function parseMasterTokenExpiryMs(id: string): number | undefined {
  const expiry = ID_WITH_EXPIRY.exec(id)?.[1];
  return expiry === undefined ? undefined : Number.parseInt(expiry, 16) * 1000;
}

export const DAY_MS = 86_400_000;

export function toIsoTime(epochMs: number): string {
  return new Date(epochMs).toISOString();
}

export const DAY_MS = 86_400_000;

export const toIsoTime = (epochMs: number): string => new Date(epochMs).toISOString();
